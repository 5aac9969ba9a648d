package boltfile

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"
)

// An administrator may give a user a data directory in a folder that the user cannot list.
func TestFolderInAClosedParent(t *testing.T) {
	parent := t.TempDir()
	folder := filepath.Join(parent, "data")
	err := errors.Join(os.Mkdir(folder, 0o700), os.Chmod(folder, 0o777),
		os.Chmod(parent, 0o111), os.Chmod(filepath.Dir(parent), 0o711))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.Chmod(parent, 0o700) })
	f := File[*bbolt.DB]{
		Path: filepath.Join(folder, "file.db"), Logger: slog.New(slog.DiscardHandler),
		OpenDB:  func(path string, o *bbolt.Options) (*bbolt.DB, error) { return bbolt.Open(path, 0o600, o) },
		Fill:    func(*bbolt.DB) error { return nil },
		Compare: func(func(Visit) (Info, error)) error { return nil },
	}
	opened := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine
		const nobody = 65534
		unix.Setfsuid(nobody) // root ignores modes, and any other user stays itself
		if _, err := os.ReadDir(parent); !errors.Is(err, os.ErrPermission) {
			t.Errorf("the parent is not closed: %v", err)
		}
		opened <- errors.Join(f.Replace(false), f.Close())
	}()
	if err := <-opened; err != nil {
		t.Error(err)
	}
}
