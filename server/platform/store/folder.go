package store

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sync/atomic"
	"syscall"

	"balsa/internal/diskerr"
	"balsa/log/vfs"
)

const (
	// blockSize is the size of one read or write of a file.
	blockSize = 256 << 10
	// syncEvery keeps one fsync short, so that a slow share does not look like a hanging one.
	syncEvery = 32 << 20
	// createTries limits how often Put creates folders that concurrent Deletes remove.
	createTries = 100
)

// folder keeps each object in a file. Several processes may share it. It takes no locks.
type folder struct {
	fs    vfs.FS
	real  bool // fs is the operating system's
	top   string
	guard guard
	// anchor is the name of an object that the right folder always has; nil before Opened.Anchor.
	anchor atomic.Pointer[string]
}

func newFolder(fsys vfs.FS, top string) (*folder, error) {
	if fsys == nil {
		fsys = vfs.OS{}
	}
	f := &folder{fs: fsys, top: top}
	if _, f.real = fsys.(vfs.OS); f.real {
		var err error
		if f.top, err = filepath.Abs(top); err != nil {
			return nil, fmt.Errorf("%w: folder %s: %w: write the whole path", ErrSettings, top, err)
		}
	}
	return f, nil
}

func isMissing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// explain adds the operation and the place to an error, and a remedy if there is one.
func (f *folder) explain(op, name string, err error) error {
	where := path.Join(f.top, name)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%s %s: %w: %w: give user %d access to the folder", op, where, ErrSettings, err, os.Getuid())
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		code, _ := errors.AsType[syscall.Errno](err) // the rest names a temporary file
		return fmt.Errorf("%s %s: %w (%w): %s", op, where, ErrFull, code, fullRemedy)
	}
	return fmt.Errorf("%s %s: %w", op, where, err)
}

// checkTop returns ErrSettings unless the top folder exists or can be created. A missing parent
// usually means that a share is not mounted, and objects must not go to the local disk then.
func (f *folder) checkTop() error {
	parent := path.Dir(f.top)
	ok, err := f.fs.Exists(f.top + "/.")
	if err == nil && !ok {
		ok, err = f.fs.Exists(parent)
	}
	switch {
	case errors.Is(err, syscall.ENOTDIR):
		return fmt.Errorf("%w: %s is a file, or lies below one: name a folder", ErrSettings, f.top)
	case err == nil && !ok:
		return fmt.Errorf("%w: the folder %s does not exist: create or mount it", ErrSettings, parent)
	}
	return err
}

// checkPlace is checkTop before a request for an object. It also refuses a folder without its
// anchor: an unmounted share leaves an empty folder on the local disk, and the next mount would
// hide every object in it.
func (f *folder) checkPlace(name string) error {
	anchor := f.anchor.Load()
	if anchor == nil || name == *anchor {
		return f.checkTop()
	}
	ok, err := f.fs.Exists(path.Join(f.top, *anchor))
	if err == nil && !ok {
		f.forgetMisses(*anchor)
		ok, err = f.fs.Exists(path.Join(f.top, *anchor))
	}
	if isMissing(err) || err == nil && !ok {
		return fmt.Errorf("%w: the folder %s no longer has %s: is it mounted?", ErrSettings, f.top, *anchor)
	}
	return err
}

// upload is the temporary file of a Put. It lies beside the object, because a rename is atomic.
type upload struct {
	*folder
	temp string
	file vfs.File // nil unless the file is open
	left bool     // the temporary file exists
}

func (f *folder) Put(ctx context.Context, name string, body io.Reader, size int64) error {
	return f.put(ctx, name, body, size, (*upload).rename)
}

// PutIfAbsent implements Backend with a hard link, which is atomic on NFS too. O_EXCL is no
// substitute where links are missing, because a crash would leave a part of the object.
func (f *folder) PutIfAbsent(ctx context.Context, name string, content []byte) error {
	if !f.real {
		return errors.ErrUnsupported
	}
	return f.put(ctx, name, bytes.NewReader(content), int64(len(content)), (*upload).link)
}

// placement gives the temporary file of an upload its final path.
type placement func(u *upload, target string) error

func (f *folder) put(ctx context.Context, name string, body io.Reader, size int64, place placement) error {
	target := path.Join(f.top, name)
	u := &upload{folder: f, temp: target + "." + rand.Text()[:16] + ".tmp"}
	h := handle{guard: &f.guard, ctx: ctx, release: u.discard}
	defer h.close()
	if err := h.run(func() error { return u.create(name) }); err != nil {
		return f.explain("put", name, err)
	}
	// This goroutine reads the body, because an abandoned goroutine must not.
	block := make([]byte, min(size, blockSize))
	for at := int64(0); at < size; at += blockSize {
		p := block[:min(size-at, blockSize)]
		if _, err := io.ReadFull(body, p); err != nil {
			return fmt.Errorf("put %s: read the body: %w", target, err)
		}
		if err := h.run(func() error { return u.write(p, at) }); err != nil {
			return f.explain("put", name, err)
		}
	}
	// The rename is a call of its own, so that it does not follow an abandoned fsync.
	if err := h.run(u.finish); err != nil {
		return f.explain("put", name, err)
	}
	return f.explain("put", name, h.run(func() error { return u.publish(name, place) }))
}

func (u *upload) create(name string) (err error) {
	for range createTries {
		if err = u.checkPlace(name); err != nil {
			return err
		}
		if err = u.fs.MkdirAll(path.Dir(u.temp)); err == nil {
			var file vfs.File
			if file, err = u.fs.OpenFile(u.temp, true); err == nil {
				u.file, u.left = file, true
				return nil
			}
		}
		// A concurrent Delete removes empty folders. That causes each of these errors.
		if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrExist) && !errors.Is(err, syscall.ESTALE) {
			break
		}
		u.forgetMisses(name)
	}
	return err
}

func (u *upload) write(p []byte, at int64) error {
	if _, err := u.file.WriteAt(p, at); err != nil {
		return err
	}
	if (at+int64(len(p)))%syncEvery == 0 {
		return u.file.Sync()
	}
	return nil
}

func (u *upload) finish() error {
	if err := u.file.Sync(); err != nil {
		return err
	}
	file := u.file
	u.file = nil
	return file.Close()
}

func (u *upload) rename(target string) error {
	err := u.fs.Rename(u.temp, target)
	u.left = err != nil
	return err
}

func (u *upload) link(target string) error {
	err := os.Link(u.temp, target) // vfs has no links
	u.left = u.fs.Remove(u.temp) != nil
	switch {
	case errors.Is(err, fs.ErrExist):
		return ErrExists
	case err != nil: // file systems refuse links with many codes, and a real fault will fail the Put too
		return errors.ErrUnsupported
	}
	return nil
}

// publish names the file, and syncs every folder above it. The creator of a folder may be another
// process that has not synced it yet.
func (u *upload) publish(name string, place placement) error {
	if err := place(u, path.Join(u.top, name)); err != nil {
		return err
	}
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		// A missing folder means that somebody has deleted the object already.
		if err := u.fs.SyncDir(path.Join(u.top, dir)); err != nil && !isMissing(err) {
			return err
		}
	}
	if err := u.fs.SyncDir(u.top); err != nil {
		return err
	}
	return diskerr.OfParent(u.fs.SyncDir(path.Dir(u.top)))
}

func (u *upload) discard() {
	if u.file != nil {
		_ = u.file.Close()
	}
	if u.left {
		_ = u.fs.Remove(u.temp)
	}
}

func (f *folder) Delete(ctx context.Context, name string) error {
	_, err := f.guard.run(ctx, func(func()) error {
		err := f.lookTwice(name, func() error { return f.fs.Remove(path.Join(f.top, name)) })
		if isMissing(err) {
			return f.checkPlace(name)
		}
		if err != nil {
			return err
		}
		// Remove refuses a folder that is not empty, so no concurrent Put loses a file.
		dir := path.Dir(name)
		for dir != "." && f.fs.Remove(path.Join(f.top, dir)) == nil {
			dir = path.Dir(dir)
		}
		// Callers delete a list before the objects that it names. The sync keeps that order.
		for {
			err := f.fs.SyncDir(path.Join(f.top, dir))
			if dir == "." || !isMissing(err) {
				return err
			}
			dir = path.Dir(dir)
		}
	}, nil)
	return f.explain("delete", name, err)
}
