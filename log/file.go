package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"balsa/log/vfs"
)

func isNotExist(err error) bool { return errors.Is(err, fs.ErrNotExist) }

func removeIfThere(fsys vfs.FS, path string) error {
	if err := fsys.Remove(path); err != nil && !isNotExist(err) {
		return fmt.Errorf("remove %s: %w", path, err)
	}
	return nil
}

// createEmpty creates the file at path. If it exists it is emptied, durably.
func createEmpty(fsys vfs.FS, path string) (vfs.File, error) {
	f, err := fsys.OpenFile(path, true)
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	if err == nil && size > 0 {
		if err = f.Truncate(0); err == nil {
			err = f.Sync()
		}
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// writeAtomically replaces the file at path, or leaves it as it was. The replacement is durable
// after a SyncDir of its directory.
func writeAtomically(fsys vfs.FS, path string, content []byte) error {
	return streamAtomically(fsys, path, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}

// streamAtomically is writeAtomically for content that a function writes.
func streamAtomically(fsys vfs.FS, path string, write func(io.Writer) error) error {
	temp := path + tempSuffix
	f, err := fsys.OpenFile(temp, true)
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	if err = f.Truncate(0); err == nil {
		err = write(io.NewOffsetWriter(f, 0))
	}
	if err == nil {
		err = f.Sync()
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	if err == nil {
		err = fsys.Rename(temp, path)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, errors.Join(err, removeIfThere(fsys, temp)))
	}
	return nil
}

func writeCheckpoint(fsys vfs.FS, dir string, c *checkpointFile) error {
	if err := streamAtomically(fsys, checkpointPath(dir), c.write); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}
