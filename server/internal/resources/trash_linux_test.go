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

	"balsa/internal/throttle"
)

const segmentSize = 3*shrinkStep + 1

// trashWithSegment returns a trash, and the path of a large file in its data directory.
func trashWithSegment(t *testing.T, scarce bool) (*Trash, string) {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "log", "segment")
	noError(t, os.Mkdir(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600), os.Truncate(file, segmentSize))
	return NewTrash(dir, throttle.NewDisk(func() bool { return scarce }), slog.New(slog.DiscardHandler)), file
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
	trash, file := trashWithSegment(t, false)
	noError(t, trash.Remove(file))
	entries := trash.content()
	if len(entries) != 1 || sizeOf(file) != -1 {
		t.Fatalf("the trash has %v, and the file %d bytes", entries, sizeOf(file))
	}
	var sizes []int64
	noError(t, deleteEach(trash.dir, entries, func(work func() error) error {
		err := work()
		sizes = append(sizes, sizeOf(filepath.Join(trash.dir, entries[0].Name())))
		return err
	}))
	if want := []int64{3 * shrinkStep, 2 * shrinkStep, shrinkStep, -1}; !slices.Equal(sizes, want) {
		t.Errorf("sizes after each step: %v, want %v", sizes, want)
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
	for _, scarce := range []bool{true, false} {
		trash, file := trashWithSegment(t, scarce)
		if !scarce {
			noError(t, os.WriteFile(trash.dir, nil, 0o600)) // nothing can be moved there
		}
		if noError(t, trash.Remove(file)); sizeOf(file) != -1 || len(trash.content()) > 0 {
			t.Errorf("scarce %v: the file has %d bytes, and the trash %v", scarce, sizeOf(file), trash.content())
		}
	}
}

func TestTrashIsEmptiedAtTheStartAndLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before, file := trashWithSegment(t, false)
		noError(t, before.Remove(file))
		trash := NewTrash(filepath.Dir(before.dir), nil, before.logger)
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
