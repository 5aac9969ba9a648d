package disk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/vfs"
	"balsa/test/internal/history"
)

func withFile(t *testing.T, test func(*testing.T, *Disk, *Mount, vfs.File)) {
	synctest.Test(t, func(t *testing.T) {
		d := New(Config{Dir: t.TempDir(), Size: 1 << 20, Fsync: time.Millisecond})
		m, err := d.Mount(func(vfs.Op) {})
		if err != nil {
			t.Fatal(err)
		}
		f, _ := m.OpenFile(filepath.Join(m.Dir, "file"), true)
		test(t, d, m, f)
	})
}

func TestOnlyAnFsyncThatSucceedsMakesARecordDurable(t *testing.T) {
	withFile(t, func(t *testing.T, d *Disk, _ *Mount, f vfs.File) {
		f.WriteAt(history.Value("lost", 0), 0)
		heal := d.Fail(100)
		if f.Sync() == nil || heal() != 1 {
			t.Error("the fsync has not failed")
		}
		f.WriteAt(history.Value("kept", 0), 100)
		if d.HasDurable("kept") {
			t.Error("durable before the fsync")
		}
		if f.Sync(); d.HasDurable("lost") || !d.HasDurable("kept") {
			t.Errorf("lost: %t, kept: %t", d.HasDurable("lost"), d.HasDurable("kept"))
		}
	})
}

func TestAFullDiskOnlyOverwrites(t *testing.T) {
	withFile(t, func(t *testing.T, d *Disk, _ *Mount, f vfs.File) {
		f.WriteAt([]byte("abc"), 0)
		d.Fill(0)
		if n, err := f.WriteAt([]byte("1234"), 1); n != 2 || !errors.Is(err, vfs.ErrNoSpace) {
			t.Errorf("wrote %d bytes: %v", n, err)
		}
	})
}

func TestAFullDiskWithCopyOnWriteTakesNothing(t *testing.T) {
	withFile(t, func(t *testing.T, d *Disk, _ *Mount, f vfs.File) {
		f.WriteAt([]byte("abc"), 0)
		d.CopyOnWrite = true
		d.Fill(0)
		if n, err := f.WriteAt([]byte("1"), 1); n != 0 || !errors.Is(err, vfs.ErrNoSpace) {
			t.Errorf("wrote %d bytes: %v", n, err)
		}
	})
}

func TestAKilledProcessChangesNothing(t *testing.T) {
	withFile(t, func(t *testing.T, d *Disk, m *Mount, f vfs.File) {
		write := func(text string) {
			f.WriteAt([]byte(text), 0)
			os.WriteFile(filepath.Join(m.Dir, "real"), []byte(text), 0o600)
		}
		write("before")
		if err := m.Kill(); err != nil {
			t.Fatal(err)
		}
		write("after")
		next, _ := d.Mount(func(vfs.Op) {})
		simulated, _ := next.ReadFile(filepath.Join(next.Dir, "file"))
		real, _ := os.ReadFile(filepath.Join(next.Dir, "real"))
		if string(simulated) != "before" || string(real) != "before" {
			t.Errorf("the next process finds %q and %q", simulated, real)
		}
	})
}
