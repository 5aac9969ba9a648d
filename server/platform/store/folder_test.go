package store_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/vfs"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

func folderOn(disk vfs.FS) *store.Opened {
	return must(store.Open(store.Config{Location: "/archive", FS: disk}))
}

func TestFolderSurvivesPowerCuts(t *testing.T) {
	mem, data := vfs.NewMem(), storetest.Bytes(300_000, 1)
	var cuts []*vfs.Mem
	disk := vfs.Injected(mem, vfs.Call(func() {
		for seed := range uint64(50) {
			cuts = append(cuts, mem.Crash(seed*1000+uint64(len(cuts))))
		}
	}))
	put(t, folderOn(disk), "a/b/c", data)
	disk.Inject()
	temps := 0
	for _, cut := range cuts {
		s := folderOn(cut)
		for _, name := range must(s.List(t.Context(), "a/b")) {
			if name == "c" {
				wantObject(t, s, "a/b/c", data)
			} else if temps++; !strings.HasPrefix(name, "c.") || !strings.HasSuffix(name, ".tmp") {
				t.Errorf("a power cut left %s", name)
			}
			if err := s.Delete(t.Context(), "a/b/"+name); err != nil {
				t.Error(err)
			}
		}
		if left := must(s.List(t.Context(), "")); len(left) > 0 {
			t.Errorf("%q is left after a sweep", left)
		}
	}
	if temps == 0 {
		t.Error("no power cut left a temporary file")
	}
	for seed := range uint64(20) {
		wantObject(t, folderOn(mem.Crash(seed)), "a/b/c", data)
	}
	folderOn(mem).Delete(t.Context(), "a/b/c")
	for seed := range uint64(20) {
		wantError(t, second(read(t, folderOn(mem.Crash(seed)), "a/b/c")), store.ErrNotFound)
	}
}

func TestFolderReportsEachFault(t *testing.T) {
	old, data := []byte("old"), storetest.Bytes(600_000, 1)
	for name, call := range map[string]func(store.Store) error{
		"put":  func(s store.Store) error { return s.Put(t.Context(), "a/b", bytes.NewReader(data), int64(len(data))) },
		"get":  func(s store.Store) error { return second(read(t, s, "a/b")) },
		"list": func(s store.Store) error { return second(s.List(t.Context(), "")) },
	} {
		for n := 1; ; n++ {
			disk := vfs.Injected(vfs.NewMem())
			s := folderOn(disk)
			put(t, s, "a/b", old)
			fault := vfs.Fail()
			if name == "get" { // a failed close loses nothing that was read
				fault = vfs.Fail(vfs.OpOpen, vfs.OpRead)
			}
			hits := disk.Inject(fault.Nth(n))
			err := call(s)
			if hits() == 0 {
				if err != nil || n == 1 {
					t.Errorf("%s without a fault, after %d faults: %v", name, n-1, err)
				}
				break
			}
			wantError(t, err, syscall.EIO, "/archive")
			got, names := must(read(t, s, "a/b")), must(s.List(t.Context(), "a"))
			if !bytes.Equal(got, old) && !bytes.Equal(got, data) || !slices.Equal(names, []string{"b"}) {
				t.Errorf("%s, fault %d: got %d bytes and the files %q", name, n, len(got), names)
			}
		}
	}
	disk := vfs.Injected(vfs.NewMem())
	put(t, folderOn(disk), "a", old)
	disk.Inject(vfs.Fail().With(syscall.EROFS))
	wantError(t, folderOn(disk).Delete(t.Context(), "a"), store.ErrSettings, "access")
}

func TestFolderNeedsItsParent(t *testing.T) {
	dir := t.TempDir()
	for location, want := range map[string]string{dir + "/unmounted/archive": "mount it", writeFile(t, ""): "is a file"} {
		s := must(store.Open(store.Config{Location: location}))
		wantError(t, s.Put(t.Context(), "a", strings.NewReader(""), 0), store.ErrSettings, want)
		wantError(t, second(read(t, s, "a")), store.ErrSettings, want)
		wantError(t, second(s.List(t.Context(), "")), store.ErrSettings, want)
		wantError(t, s.Delete(t.Context(), "a"), store.ErrSettings, want)
	}
	s := must(store.Open(store.Config{Location: dir + "/archive"}))
	wantError(t, second(read(t, s, "a")), store.ErrNotFound)
	must(s.List(t.Context(), ""))
	if created := must(os.ReadDir(dir)); len(created) > 0 {
		t.Errorf("created %v", created)
	}
}

func TestFolderHidesEmptyFolders(t *testing.T) {
	dir := t.TempDir()
	os.MkdirAll(dir+"/empty/too", 0o700)
	os.WriteFile(dir+"/empty/.nfs0001", nil, 0o600)
	s := must(store.Open(store.Config{Location: dir}))
	wantError(t, second(read(t, s, "empty")), store.ErrNotFound)
	if names := must(s.List(t.Context(), "")); len(names) > 0 {
		t.Errorf("got %q", names)
	}
}

// The mount hangs at each operation in turn. synctest fails if a goroutine stays after it is back.
func TestHangingFolderKeepsNoCaller(t *testing.T) {
	for n, hit := 1, true; hit; n++ {
		synctest.Test(t, func(t *testing.T) {
			back, disk := make(chan struct{}), vfs.Injected(vfs.NewMem())
			s, hits := folderOn(disk), disk.Inject(vfs.Hold(back).Nth(n))
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			start := time.Now()
			err := errors.Join(store.PutChecked(ctx, s, "a/b", strings.NewReader("x"), 1), second(s.List(ctx, "")), s.Delete(ctx, "a/b"))
			if hit = hits() > 0; time.Since(start) > time.Second || err != nil && !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("operation %d hangs: got %v after %v", n, err, time.Since(start))
			}
			close(back)
			synctest.Wait()
			if names := must(s.List(t.Context(), "a")); len(names) > 0 && !slices.Equal(names, []string{"b"}) {
				t.Errorf("operation %d hung, and left %q", n, names)
			}
		})
	}
}

func TestHangingCallsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		back := make(chan struct{})
		s := folderOn(vfs.Injected(vfs.NewMem(), vfs.Hold(back)))
		for range 64 {
			wantError(t, second(read(t, s, "a")), nil, "no progress for 30s")
		}
		wantError(t, second(read(t, s, "a")), nil, "64 earlier calls still hang")
		close(back)
		synctest.Wait()
		wantError(t, second(read(t, s, "a")), store.ErrNotFound)
	})
}

func TestFolderWithoutItsAnchorIsRefused(t *testing.T) {
	top := t.TempDir() + "/share"
	s := must(store.Open(store.Config{Location: top}))
	put(t, s, "anchor", []byte("a"))
	put(t, s, "a/b", []byte("b"))
	s.Anchor("anchor")
	if err := errors.Join(os.Rename(top, top+"-away"), os.Mkdir(top, 0o700)); err != nil {
		t.Fatal(err)
	}
	wantError(t, s.Put(t.Context(), "a/c", strings.NewReader("c"), 1), store.ErrSettings)
	wantError(t, second(read(t, s, "a/b")), store.ErrSettings)
	wantError(t, second(s.List(t.Context(), "a")), store.ErrSettings)
	wantError(t, s.Delete(t.Context(), "a/b"), store.ErrSettings)
	wantError(t, second(read(t, s, "anchor")), store.ErrNotFound)
	if err := errors.Join(os.Remove(top), os.Rename(top+"-away", top)); err != nil {
		t.Fatal(err)
	}
	put(t, s, "a/c", []byte("c"))
	wantError(t, second(read(t, s, "a/d")), store.ErrNotFound)
}
