package server

import (
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"balsa/log/journal"
	"balsa/log/vfs"
	"balsa/server/config"
	"balsa/server/partition"
	"balsa/server/platform"
)

// layeredFS refuses to rename the directories of its lower layer, as overlayfs does.
type layeredFS struct {
	vfs.OS
	lower sync.Map
}

func (l *layeredFS) Rename(from, to string) error {
	if _, lower := l.lower.Load(from); lower {
		return syscall.EXDEV
	}
	return l.OS.Rename(from, to)
}

func (l *layeredFS) Remove(name string) error {
	l.lower.Delete(name)
	return l.OS.Remove(name)
}

func TestNodeOpensDataInALayerOfAnImage(t *testing.T) {
	c := config.Default()
	c.DataDir, c.Listen = t.TempDir(), "127.0.0.1:0"
	if err := runOnce(t, c.DataDir, 1); err != nil {
		t.Fatal(err)
	}
	disk, replica := &layeredFS{}, filepath.Join(c.DataDir, partition.LogsDir, "replica")
	for _, dir := range []string{filepath.Join(c.DataDir, journal.Dir), replica} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		disk.lower.Store(dir, true)
	}
	p := platform.OS()
	p.FS, p.Layered = disk, func(string) bool { return true }
	s, err := NewOn(p, c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := disk.Rename(replica, replica+".deleted"); err != nil {
		t.Error(err)
	}
}
