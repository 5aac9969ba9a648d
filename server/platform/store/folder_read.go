package store

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"balsa/log/vfs"
)

type readOnlyFile interface {
	io.ReaderAt
	io.Closer
}

// download is the body of a Get.
type download struct {
	folder  *folder
	name    string
	handle  handle
	file    readOnlyFile // nil unless the file is open
	at, end int64
	block   []byte // an abandoned read must not write to the caller's buffer
	unread  []byte // the part of block that the caller has not got
	err     error
}

func (f *folder) Get(ctx context.Context, name string, from, length int64) (io.ReadCloser, int64, error) {
	d := &download{folder: f, name: name}
	d.handle = handle{guard: &f.guard, ctx: ctx, release: func() {
		if d.file != nil {
			_ = d.file.Close()
		}
	}}
	var size int64
	err := d.handle.run(func() (err error) {
		err = f.lookTwice(name, func() (err error) {
			size, err = d.open(path.Join(f.top, name))
			return err
		})
		if !isMissing(err) {
			return err
		}
		if err := f.checkPlace(name); err != nil {
			return err
		}
		return ErrNotFound
	})
	if err != nil {
		d.handle.close()
		return nil, 0, f.explain("get", name, err)
	}
	start, n := clip(from, length, size)
	d.at, d.end, d.block = start, start+n, make([]byte, min(n, blockSize))
	return d, size, nil
}

func (d *download) open(name string) (size int64, err error) {
	if !d.folder.real {
		var file vfs.File
		if file, err = d.folder.fs.OpenFile(name, false); err != nil {
			if _, listErr := d.folder.fs.ReadDir(name); listErr == nil {
				return 0, fs.ErrNotExist
			}
			return 0, err
		}
		d.file = file
		return file.Size()
	}
	file, err := os.Open(name) //nolint:forbidigo // vfs opens for writing, but a backup may be read-only
	if err != nil {
		return 0, err
	}
	info, err := file.Stat()
	if err != nil || info.IsDir() {
		_ = file.Close()
		return 0, cmp.Or(err, fs.ErrNotExist)
	}
	d.file = file
	return info.Size(), nil
}

func (d *download) Read(p []byte) (int, error) {
	if len(d.unread) == 0 && d.err == nil {
		d.err = d.fill()
	}
	if d.err != nil {
		return 0, d.err
	}
	n := copy(p, d.unread)
	d.unread = d.unread[n:]
	return n, nil
}

func (d *download) fill() error {
	if d.at == d.end {
		return io.EOF
	}
	p := d.block[:min(d.end-d.at, blockSize)]
	err := d.handle.run(func() error {
		n, err := d.file.ReadAt(p, d.at)
		if n == len(p) {
			return nil
		}
		if errors.Is(err, io.EOF) {
			return io.ErrUnexpectedEOF
		}
		return err
	})
	if err != nil {
		return d.folder.explain("read", d.name, err)
	}
	d.at, d.unread = d.at+int64(len(p)), p
	return nil
}

func (d *download) Close() error {
	d.handle.close()
	return nil
}

func (f *folder) List(ctx context.Context, folder string) ([]string, error) {
	var names []string
	_, err := f.guard.run(ctx, func(progress func()) (err error) {
		next := func() error { progress(); return ctx.Err() }
		if names, err = f.list(path.Join(f.top, folder), false, next); err != nil || len(names) > 0 {
			return err
		}
		f.forgetMisses(folder)
		if names, err = f.list(path.Join(f.top, folder), false, next); err == nil && len(names) == 0 {
			return f.checkPlace(folder)
		}
		return err
	}, nil)
	if err != nil {
		return nil, f.explain("list", folder, err)
	}
	slices.Sort(names)
	return names, nil
}

// list returns the files of dir, and the folders that have a file somewhere below. With justOne it
// stops at the first name. It calls next before each entry, and stops at its error.
func (f *folder) list(dir string, justOne bool, next func() error) ([]string, error) {
	entries, err := f.entries(dir)
	if err != nil && !isMissing(err) {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		if err := next(); err != nil {
			return nil, err
		}
		// NFS renames a deleted file to .nfs… while it is open. Only root can read lost+found.
		if strings.HasPrefix(e.name, ".nfs") || e.name == "lost+found" {
			continue
		}
		name, err := f.listed(dir, e, next)
		if err != nil {
			return nil, err
		}
		if name == "" {
			continue
		}
		if names = append(names, name); justOne {
			break
		}
	}
	return names, nil
}

// listed returns the name under which List shows an entry, or "" for an empty folder.
func (f *folder) listed(dir string, e entry, next func() error) (string, error) {
	if e.isFile {
		return e.name, nil
	}
	below, err := f.list(path.Join(dir, e.name), true, next)
	if err != nil || len(below) == 0 {
		return "", err
	}
	return e.name + "/", nil
}

type entry struct {
	name   string
	isFile bool
}

func (f *folder) entries(dir string) ([]entry, error) {
	if f.real {
		return realEntries(dir)
	}
	names, err := f.fs.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	// vfs does not tell the type of an entry, so each entry is tried.
	var entries []entry
	for _, name := range names {
		_, err := f.fs.ReadDir(path.Join(dir, name))
		isFile := false
		if isMissing(err) { // a file, or an entry that has just gone
			var file vfs.File
			if file, err = f.fs.OpenFile(path.Join(dir, name), false); err == nil {
				isFile, err = true, file.Close()
			}
		}
		if err != nil && !isMissing(err) {
			return nil, err
		}
		entries = append(entries, entry{name, isFile})
	}
	return entries, nil
}

// realEntries gets the types with the names, which saves a round trip to a share for each file.
func realEntries(dir string) ([]entry, error) {
	found, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	entries := make([]entry, len(found))
	for i, e := range found {
		entries[i] = entry{e.Name(), !e.IsDir()}
		if e.Type()&fs.ModeSymlink != 0 {
			info, err := os.Stat(path.Join(dir, e.Name()))
			entries[i].isFile = err != nil || !info.IsDir()
		}
	}
	return entries, nil
}
