package log

import (
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"balsa/log/batch"
	"balsa/log/vfs"
)

// countingFS counts open files and refuses to open more than limit.
type countingFS struct {
	vfs.FS
	limit int64
	open  atomic.Int64
}

type countedFile struct {
	vfs.File
	fs *countingFS
}

func (c *countingFS) OpenFile(path string, create bool) (vfs.File, error) {
	if c.open.Add(1) > c.limit {
		c.open.Add(-1)
		return nil, fmt.Errorf("open %s: %w", path, syscall.EMFILE)
	}
	f, err := c.FS.OpenFile(path, create)
	if err != nil {
		c.open.Add(-1)
		return nil, err
	}
	return &countedFile{f, c}, nil
}

func (f *countedFile) Close() error {
	f.fs.open.Add(-1)
	return f.File.Close()
}

// openLogs opens n logs with a common limit of open files.
func openLogs(t *testing.T, fs vfs.FS, files *OpenFiles, c Config, n int) []*Log {
	t.Helper()
	logs := make([]*Log, n)
	for i := range logs {
		var err error
		if logs[i], _, err = Open(fmt.Sprintf("%s/%d", testDir, i), Options{FS: fs, Config: c, Files: files}); err != nil {
			t.Fatal(err)
		}
	}
	return logs
}

func TestManyLogsFewFiles(t *testing.T) {
	const logs, allowed, rounds = 50, 10, 4
	fs, files := &countingFS{FS: newMem(t), limit: allowed + 10}, NewOpenFiles(allowed)
	config := Config{SegmentBytes: 300, FlushEveryAppend: true}
	for round := range rounds {
		all := openLogs(t, fs, files, config, logs)
		var wg sync.WaitGroup
		for worker := range 4 { // concurrently, with up to two files in use each
			wg.Go(func() {
				for i := worker; i < logs; i += 4 {
					appendAt(t, all[i], 1000, 2000)
					if s, err := all[i].Read(0, all[i].NextOffset(), 1<<20, true); err != nil || int(s.NextOffset) != 2*(round+1) {
						t.Errorf("log %d: read up to %d, %v", i, s.NextOffset, err)
					} else {
						s.Release()
					}
				}
			})
		}
		wg.Wait()
		if files.Open() > allowed {
			t.Errorf("%d files are open", files.Open())
		}
		for _, l := range all {
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
		}
		if files.Open() != 0 || fs.open.Load() != 0 || files.idle.Len() != 0 {
			t.Fatalf("%d files are open, %d listed, the file system says %d", files.Open(), files.idle.Len(), fs.open.Load())
		}
	}
}

// When the process may open no more files, idle segment files are closed, even if the logs are
// within their own limit.
func TestOtherUsersOfDescriptorsComeFirst(t *testing.T) {
	fs := &countingFS{FS: newMem(t), limit: 12}
	all := openLogs(t, fs, NewOpenFiles(1000), Config{FlushEveryAppend: true}, 20)
	for _, l := range all {
		appendAt(t, l, 1)
	}
}

// A file with unsynced writes stays open, because the kernel may report their failure only through
// that descriptor. Tick starts an fsync, after which the file can be closed.
func TestUnsyncedFilesStayOpen(t *testing.T) {
	files := NewOpenFiles(2)
	all := openLogs(t, newMem(t), files, Config{}, 5)
	unsynced := func() (n int) {
		for _, l := range all {
			l.segments[0].data.mu.Lock()
			if h := l.segments[0].data.h; h != nil && !h.durable() {
				n++
			}
			l.segments[0].data.mu.Unlock()
		}
		return n
	}
	for _, l := range all {
		b := []batch.Batch{batch.Build([][]byte{nil}, 1)}
		if err := l.Append(b, []Epoch{1}, FlushAsConfigured); err != nil {
			t.Fatal(err)
		}
	}
	if n := unsynced(); n != len(all) {
		t.Errorf("%d files with unsynced writes are open, want %d", n, len(all))
	}
	if files.trim(); files.idle.Len() != 0 { // otherwise each opened file costs a look at all of them
		t.Errorf("%d files that cannot be closed are still looked at", files.idle.Len())
	}
	for _, l := range all {
		if err := l.Tick(l.now()); err != nil {
			t.Fatal(err)
		}
		l.background.Wait()
	}
	files.trim()
	if files.Open() > 2 {
		t.Errorf("%d files are open after a flush", files.Open())
	}
}

// When all descriptors are in use, a log that needs one waits until a file is released.
func TestOpenWaitsForADescriptor(t *testing.T) {
	fs, files := &countingFS{FS: newMem(t), limit: 1000}, NewOpenFiles(4)
	all := openLogs(t, fs, files, Config{FlushEveryAppend: true}, 40)
	for _, l := range all {
		appendAt(t, l, 1)
	}
	if fs.open.Load() != 4 {
		t.Fatalf("%d files are open", fs.open.Load())
	}
	fs.limit = 4
	var held []Slice
	for _, l := range all[:fs.limit] {
		s, err := l.Read(0, 1, 1<<10, true)
		if err != nil {
			t.Fatal(err)
		}
		held = append(held, s)
	}
	var wg sync.WaitGroup
	for _, l := range all[fs.limit:] {
		wg.Go(func() { appendAt(t, l, 2) })
	}
	for files.waiting.Load() == 0 {
		runtime.Gosched()
	}
	for i := range held {
		held[i].Release()
	}
	wg.Wait()
}

// Cutting preallocated zeros needs no fsync. So it must not keep a file open, neither in an idle
// log nor in one that is opened after a kill.
func TestIdleFilesCanBeClosed(t *testing.T) {
	const logs, allowed = 10, 4
	config := Config{FlushEveryAppend: true}
	fill := func(fs vfs.FS, files *OpenFiles) []*Log {
		all := openLogs(t, fs, files, config, logs)
		for _, l := range all {
			for range 40 {
				appendAt(t, l, 1)
			}
			if l.preallocated.left < blockSize {
				t.Fatalf("%d bytes are preallocated: the test shows nothing", l.preallocated.left)
			}
		}
		return all
	}
	t.Run("rest", func(t *testing.T) {
		files := NewOpenFiles(allowed)
		for _, l := range fill(newMem(t), files) {
			for _, now := range []int64{0, idleAfter.Milliseconds()} {
				if err := l.Tick(at(now)); err != nil {
					t.Fatal(err)
				}
			}
		}
		if files.trim(); files.Open() > allowed {
			t.Errorf("%d files are open, %d are allowed", files.Open(), allowed)
		}
	})
	t.Run("kill", func(t *testing.T) {
		fs, files := newMem(t), NewOpenFiles(allowed)
		fill(fs, nil)
		openLogs(t, fs, files, config, logs)
		if files.Open() > allowed {
			t.Errorf("%d files are open, %d are allowed", files.Open(), allowed)
		}
	})
}

// Tick fsyncs a log that is not configured for it only if descriptors are short.
func TestTickFlushesOnlyForDescriptors(t *testing.T) {
	for _, tc := range []struct {
		allowed int
		fsyncs  int64
	}{{1, 0}, {0, 1}} {
		fs, files := vfs.NewFault(newMem(t), nil), NewOpenFiles(tc.allowed)
		l := openLogs(t, fs, files, Config{}, 1)[0]
		b := []batch.Batch{batch.Build([][]byte{nil}, 1)}
		if err := l.Append(b, []Epoch{1}, FlushAsConfigured); err != nil {
			t.Fatal(err)
		}
		fs.Reset(isData)
		if err := l.Tick(l.now()); err != nil {
			t.Fatal(err)
		}
		l.background.Wait()
		if got := fs.Count(vfs.OpSync).Ops; got != tc.fsyncs {
			t.Errorf("%d files allowed, %d open: %d fsyncs, want %d", tc.allowed, files.Open(), got, tc.fsyncs)
		}
	}
}

// A log that cannot be opened leaves no file open, whichever change of the disk fails.
func TestFailedOpenClosesItsFiles(t *testing.T) {
	r := newFaultRun(t, Config{})
	r.mustAppend("first")
	r.fs.Inject(failData(vfs.OpOpen))
	if err := r.l.Reset(5, 5, 1, nil); !errors.Is(err, errDisk) { // the next Open finishes it
		t.Fatalf("reset answers %v", err)
	}
	for n := 0; ; n++ {
		left := n
		r.fs.SetRule(func(op vfs.Op) (v vfs.Verdict) {
			if op.Kind == vfs.OpWrite || op.Kind == vfs.OpRename || op.Kind == vfs.OpSyncDir {
				if left--; left == -1 {
					v.Err = errDisk
				}
			}
			return v
		})
		files := NewOpenFiles(100)
		l, _, err := Open(testDir, Options{FS: r.fs, Files: files})
		if err == nil {
			r.must(l.Close())
			if n < 4 {
				t.Errorf("the log opens with %d changes: the test shows little", n)
			}
			return
		}
		if files.Open() != 0 {
			t.Errorf("%d files are open after %v", files.Open(), err)
		}
	}
}

// A compaction after which the log has failed leaves no file open.
func TestFailedCompactionClosesItsFiles(t *testing.T) {
	fs, files := vfs.NewFault(newMem(t), nil), NewOpenFiles(100)
	l := openLogs(t, fs, files, Config{}, 1)[0]
	appendAt(t, l, 1, 2)
	if err := l.SaveCheckpoint(Checkpoint{Index: 2}); err != nil {
		t.Fatal(err)
	}
	renamed := false
	fs.SetRule(func(op vfs.Op) (v vfs.Verdict) {
		renamed = renamed || op.Kind == vfs.OpRename
		if renamed && op.Kind == vfs.OpSyncDir {
			v.Err = errDisk
		}
		return v
	})
	if _, err := l.Compact(t.Context(), CompactArgs{To: 2, Buffer: 1 << 10}); !errors.Is(err, ErrFailed) {
		t.Fatalf("compact answers %v", err)
	}
	if err := l.Close(); !errors.Is(err, ErrFailed) {
		t.Fatalf("close answers %v", err)
	}
	if files.Open() != 0 {
		t.Errorf("%d files are open", files.Open())
	}
}
