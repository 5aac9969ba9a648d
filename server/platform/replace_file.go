package platform

import (
	"errors"
	"fmt"
	"path/filepath"

	"balsa/log/vfs"
)

// ReplaceFile replaces or creates a small file, atomically and durably.
func ReplaceFile(fs vfs.FS, path string, content []byte) error {
	temporary := path + ".tmp"
	f, err := fs.OpenFile(temporary, true)
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	_, err = f.WriteAt(content, 0)
	if err == nil {
		err = f.Truncate(int64(len(content)))
	}
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = fs.Rename(temporary, path)
	}
	if err == nil {
		err = fs.SyncDir(filepath.Dir(path))
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}
