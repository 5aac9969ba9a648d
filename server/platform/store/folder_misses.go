package store

import (
	"os"
	"path"
	"strings"
)

// lookTwice calls look, and calls it again after forgetMisses if it did not find the object.
func (f *folder) lookTwice(name string, look func() error) error {
	if err := look(); !isMissing(err) {
		return err
	}
	f.forgetMisses(name)
	return look()
}

// forgetMisses opens each folder on the way to an object. An NFS client remembers that a name is
// missing until it sees a change of the name's folder, for up to a minute (nfs(5), lookupcache).
// Opening the folder makes it ask the server for such a change, unless the mount has nocto.
func (f *folder) forgetMisses(name string) {
	dir := path.Dir(f.top)
	for part := range strings.SplitSeq(path.Join(path.Base(f.top), name), "/") {
		if !f.real {
			_, _ = f.fs.ReadDir(dir)
		} else if opened, err := os.Open(dir + "/."); err == nil { //nolint:forbidigo // vfs would read all names
			_ = opened.Close()
		}
		dir = path.Join(dir, part)
	}
}
