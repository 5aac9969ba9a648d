package log

import (
	"errors"
	"os"
	"slices"
	"testing"

	"balsa/log/vfs"
)

func TestCheckFiles(t *testing.T) {
	for deleted, corrupt := range []bool{false, true, true} {
		disk := vfs.NewMem()
		k := newKeyedLog(t, 1, disk)
		l := k.l
		for len(l.segments) < 3 {
			k.fill(1, 10)
		}
		if err := errors.Join(l.CheckFiles(), disk.Remove(l.segments[deleted].data.path)); err != nil {
			t.Fatal(err)
		}
		err := l.CheckFiles()
		if _, end := l.TakeSuspect(); errors.Is(err, ErrCorrupt) != corrupt || (end == 0) != corrupt {
			t.Errorf("without segment %d: %v, suspect up to %d", deleted, err, end)
		}
	}
}

func TestCheckFilesFindsACopy(t *testing.T) {
	l, _, err := Open(t.TempDir(), Options{FS: vfs.OS{}})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	name := l.segments[0].data.path
	if err := errors.Join(l.CheckFiles(), os.Remove(name), os.WriteFile(name, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := l.CheckFiles(); !errors.Is(err, ErrCorrupt) {
		t.Errorf("with another file in its place: %v", err)
	}
}

// The oldest segment is away while the log opens and saves a checkpoint.
func TestOldestSegmentMayComeBack(t *testing.T) {
	disk := vfs.NewMem()
	k := newKeyedLog(t, 1, disk)
	l := k.l
	for len(l.segments) < 3 {
		k.fill(1, 10)
	}
	oldest, epochs := l.segments[0].data.path, slices.Clone(l.epochs)
	reopen := func(from, to string) {
		last := Checkpoint{Index: l.LastIndex()}
		err := errors.Join(l.Sync(), l.SaveCheckpoint(last), l.Close(), disk.Rename(from, to))
		if err == nil {
			l, _, err = Open(l.dir, Options{FS: disk})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	reopen(oldest, "away")
	if err := errors.Join(l.CheckFiles(), disk.Rename("away", oldest)); err != nil || l.CheckFiles() == nil {
		t.Errorf("its return is not noticed: %v", err)
	}
	if err := disk.Rename(oldest, "away"); err != nil {
		t.Fatal(err)
	}
	reopen("away", oldest)
	defer l.Close()
	if _, _, err := l.Verify(1, 1<<20); err != nil || l.FirstOffset() != 0 || !slices.Equal(l.epochs, epochs) {
		t.Errorf("the log starts at %d with epochs %v, want %v: %v", l.FirstOffset(), l.epochs, epochs, err)
	}
}
