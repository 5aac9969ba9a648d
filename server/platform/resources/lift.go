package resources

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"syscall"

	"balsa/log/vfs"
)

// liftingSuffix marks a directory that takes the place of the one without the suffix. Until then
// each file is in one of the two.
const liftingSuffix = ".lifting"

// Lift makes the selected directories in parent renamable. overlayfs refuses to rename a directory
// of a lower layer, such as a container image with prepared topics. But the journal and the replicas
// are deleted by a rename, so that a crash leaves all of their files or none.
//
// Lift also finishes a call that a crash or an error has interrupted, whatever selects returns.
// Nobody may use the directories until it has succeeded.
func Lift(disk vfs.FS, parent string, selects func(name string) bool) error {
	names, err := disk.ReadDir(parent)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	changed := false
	for _, entry := range names {
		name, begun := strings.CutSuffix(entry, liftingSuffix)
		if !begun && !selects(name) {
			continue
		}
		changed = true
		if err := lift(disk, path.Join(parent, name)); err != nil {
			return fmt.Errorf("move %s out of the image's layer: %w", path.Join(parent, name), err)
		}
	}
	if !changed {
		return nil
	}
	return disk.SyncDir(parent)
}

// lift renames a directory away and back.
func lift(disk vfs.FS, dir string) error {
	lifted := dir + liftingSuffix
	err := move(disk, dir, lifted)
	if errors.Is(err, syscall.EBUSY) {
		// A mount point belongs to no layer. But one within dir has stopped a move that has begun.
		if begun, unknown := disk.Exists(lifted); !begun {
			return unknown
		}
	}
	if err != nil {
		return err
	}
	return disk.Rename(lifted, dir)
}

// move renames a file or directory. If a directory cannot be renamed, or if that has begun, it moves
// one file after the other. overlayfs can do so: it copies the file to the top layer.
func move(disk vfs.FS, from, to string) error {
	begun, err := disk.Exists(to)
	if err != nil {
		return err
	}
	if !begun {
		if err := disk.Rename(from, to); !errors.Is(err, syscall.EXDEV) {
			return err
		}
	}
	names, err := disk.ReadDir(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := disk.MkdirAll(to); err != nil {
		return err
	}
	if err := disk.SyncDir(path.Dir(to)); err != nil {
		return err
	}
	for _, name := range names {
		if err := move(disk, path.Join(from, name), path.Join(to, name)); err != nil {
			return err
		}
	}
	if err := disk.SyncDir(to); err != nil {
		return err
	}
	return disk.Remove(from)
}
