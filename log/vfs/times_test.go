package vfs

import (
	"testing"
	"time"
)

func TestModTime(t *testing.T) {
	each(t, func(t *testing.T, fsys FS, dir string) {
		f, err := fsys.OpenFile(dir+"/a", true)
		must(t, err)
		old := time.Date(2020, 2, 3, 4, 5, 6, 0, time.UTC)
		must(t, fsys.SetModTime(dir+"/a", old))
		if got, err := fsys.ModTime(dir + "/a"); err != nil || !got.Equal(old) {
			t.Errorf("%v, %v", got, err)
		}
		if _, err := f.WriteAt([]byte("x"), 0); err != nil {
			t.Fatal(err)
		}
		if got, err := fsys.ModTime(dir + "/a"); err != nil || !got.After(old) {
			t.Errorf("after a write: %v, %v", got, err)
		}
		must(t, f.Close())
		if _, err := fsys.ModTime(dir + "/none"); err == nil {
			t.Error("a missing file has a time")
		}
	})
}
