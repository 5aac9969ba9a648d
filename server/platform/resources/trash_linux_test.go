package resources

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/throttle"
)

const segmentSize = 6<<20 + 1

// trashWithSegment returns a trash, and the path of a large file in its data directory.
func trashWithSegment(t *testing.T, runsFull bool) (*Trash, string) {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "log", "segment")
	noError(t, os.Mkdir(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600), os.Truncate(file, segmentSize))
	return OpenTrash(dir, throttle.NewDisk(func() bool { return runsFull }), slog.New(slog.DiscardHandler)), file
}

func noError(t *testing.T, errs ...error) {
	t.Helper()
	if err := cmp.Or(errs...); err != nil {
		t.Fatal(err)
	}
}

// sizeOf returns -1 for a missing file.
func sizeOf(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return -1
	}
	return info.Size()
}

func (t *Trash) content() []os.DirEntry {
	entries, _ := os.ReadDir(t.dir)
	return entries
}

func TestTrashFreesAFileInSteps(t *testing.T) {
	for name, c := range map[string]struct {
		runsFull bool
		dueIn    time.Duration
		want     []int64 // the size at each pause
	}{
		"in time":            {false, time.Hour, []int64{6 << 20, 4 << 20, 2 << 20, -1}},
		"the disk runs full": {true, time.Hour, []int64{-1}},
		"overdue":            {false, -time.Hour, nil},
	} {
		trash, file := trashWithSegment(t, false)
		noError(t, trash.Remove(file))
		entries := trash.content()
		if len(entries) != 1 || sizeOf(file) != -1 {
			t.Fatalf("the trash has %v, and the file %d bytes", entries, sizeOf(file))
		}
		file = filepath.Join(trash.dir, entries[0].Name())
		var sizes []int64
		pass := trashPass{
			yield:    func(context.Context, time.Time) { sizes = append(sizes, sizeOf(file)) },
			runsFull: func() bool { return c.runsFull }, overdue: time.Now().Add(c.dueIn),
		}
		noError(t, pass.deleteEach(t.Context(), trash.dir, entries))
		if !slices.Equal(sizes, c.want) || sizeOf(file) != -1 {
			t.Errorf("%s: sizes %v and then %d, want %v", name, sizes, sizeOf(file), c.want)
		}
	}
}

func TestTrashIsEmptiedBeforeAStartOnAFullDisk(t *testing.T) {
	before, file := trashWithSegment(t, false)
	noError(t, before.Remove(file))
	disk := NewDisk("", func(string) (int64, int64, error) { return 1 << 40, 1 << 30, nil }, before.logger)
	trash := OpenTrash(filepath.Dir(before.dir), throttle.NewDisk(disk.RunsFull), before.logger)
	if len(trash.content()) > 0 {
		t.Errorf("the trash keeps %v", trash.content())
	}
}

func TestTrashSparesAnOpenFile(t *testing.T) {
	trash, file := trashWithSegment(t, false)
	reader, err := os.Open(file)
	noError(t, err, trash.Remove(file), trash.empty(t.Context()))
	defer reader.Close()
	if _, err := reader.ReadAt(make([]byte, 1), segmentSize-1); err != nil || len(trash.content()) > 0 {
		t.Errorf("read the last byte: %v; the trash has %v", err, trash.content())
	}
}

func TestTrashSparesTheTargetsOfLinks(t *testing.T) {
	trash, file := trashWithSegment(t, false)
	for name, link := range map[string]func(dir string) error{
		"hard":         func(dir string) error { return os.Link(file, dir+"/link") },
		"symbolic":     func(dir string) error { return os.Symlink(file, dir+"/link") },
		"to directory": func(dir string) error { return os.Symlink(filepath.Dir(file), dir+"/link") },
	} {
		dir := filepath.Dir(file) + name
		noError(t, os.Mkdir(dir, 0o700), link(dir), trash.RemoveAll(dir), trash.empty(t.Context()))
		if sizeOf(file) != segmentSize || len(trash.content()) > 0 {
			t.Errorf("%s: the target has %d bytes, and the trash %v", name, sizeOf(file), trash.content())
		}
	}
}

func TestTrashDeletesAtOnce(t *testing.T) {
	for _, runsFull := range []bool{true, false} {
		trash, file := trashWithSegment(t, runsFull)
		if !runsFull {
			noError(t, os.WriteFile(trash.dir, nil, 0o600)) // nothing can be moved there
		}
		if noError(t, trash.Remove(file)); sizeOf(file) != -1 || len(trash.content()) > 0 {
			t.Errorf("runs full %v: the file has %d bytes, and the trash %v", runsFull, sizeOf(file), trash.content())
		}
	}
}

func TestTrashIsEmptiedAtTheStartAndLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before, file := trashWithSegment(t, false)
		noError(t, before.Remove(file))
		trash := OpenTrash(filepath.Dir(before.dir), nil, before.logger)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go trash.Run(ctx)
		if synctest.Wait(); len(trash.content()) > 0 {
			t.Errorf("the last process has left %v", trash.content())
		}
		noError(t, trash.RemoveAll(filepath.Dir(file)))
		if synctest.Wait(); len(trash.content()) > 0 {
			t.Errorf("the trash keeps %v", trash.content())
		}
	})
}
