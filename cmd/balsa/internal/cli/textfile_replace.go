package cli

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
)

// ReplaceFile lets write fill a new file that only its owner can read, and then gives it the name.
// A failure or a crash leaves the old file.
func ReplaceFile(path string, write func(io.Writer) error) error {
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	file, err := os.CreateTemp(dir.Name(), ".new-*") // with mode 0600
	if err != nil {
		return err
	}
	if err = cmp.Or(write(file), file.Sync(), file.Close()); err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		_ = os.Remove(file.Name())
		return err
	}
	_ = dir.Sync() // some file systems cannot
	return nil
}
