package store

import (
	"context"
	"strings"
)

// DeleteFolder deletes all objects in a folder and below it, in the order of their names.
func DeleteFolder(ctx context.Context, s Store, folder string) error {
	names, err := s.List(ctx, folder)
	for i := 0; i < len(names) && err == nil; i++ {
		if name, isFolder := strings.CutSuffix(names[i], "/"); isFolder {
			err = DeleteFolder(ctx, s, folder+"/"+name)
		} else {
			err = s.Delete(ctx, folder+"/"+name)
		}
	}
	return err
}
