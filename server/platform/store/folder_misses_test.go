package store_test

import (
	"io/fs"
	"path"
	"testing"

	"balsa/log/vfs"
	"balsa/server/platform/store"
)

// nfsClient remembers that a path is missing, until the path's folder is opened.
type nfsClient struct {
	vfs.FS
	missing map[string]bool
}

func (c nfsClient) lookup(name string) error {
	name = path.Clean(name)
	if name != "/" && c.lookup(path.Dir(name)) != nil || c.missing[name] {
		return fs.ErrNotExist
	}
	if !must(c.FS.Exists(name)) {
		c.missing[name] = true
		return fs.ErrNotExist
	}
	return nil
}

func (c nfsClient) Exists(name string) (bool, error) { return c.lookup(name) == nil, nil }

func (c nfsClient) Remove(name string) error {
	if err := c.lookup(name); err != nil {
		return err
	}
	return c.FS.Remove(name)
}

func (c nfsClient) OpenFile(name string, create bool) (vfs.File, error) {
	if err := c.lookup(name); err != nil {
		return nil, err
	}
	return c.FS.OpenFile(name, create)
}

func (c nfsClient) ReadDir(dir string) ([]string, error) {
	if err := c.lookup(dir); err != nil {
		return nil, err
	}
	for name := range c.missing {
		c.missing[name] = c.missing[name] && path.Dir(name) != dir
	}
	return c.FS.ReadDir(dir)
}

func TestFolderSeesANameThatWasMissing(t *testing.T) {
	for _, name := range []string{"a", "a/b/c"} {
		for op, check := range map[string]func(seen, writer *store.Opened) bool{
			"get":  func(s, _ *store.Opened) bool { return second(read(t, s, name)) == nil },
			"list": func(s, _ *store.Opened) bool { return len(must(s.List(t.Context(), name[:len(name)-1]))) == 1 },
			"delete": func(s, writer *store.Opened) bool {
				return s.Delete(t.Context(), name) == nil && second(read(t, writer, name)) != nil
			},
			"anchor": func(s, _ *store.Opened) bool { s.Anchor(name); return s.Delete(t.Context(), "other") == nil },
		} {
			share := vfs.NewMem()
			share.MkdirAll("/mnt")
			writer := must(store.Open(store.Config{Location: "/mnt/archive", FS: share}))
			s := must(store.Open(store.Config{Location: "/mnt/archive", FS: nfsClient{share, map[string]bool{}}}))
			wantError(t, second(read(t, s, name)), store.ErrNotFound)
			if put(t, writer, name, nil); !check(s, writer) {
				t.Errorf("%s does not see %s", op, name)
			}
		}
	}
}
