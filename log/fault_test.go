package log

import (
	"errors"
	"path"
	"strings"
	"testing"

	"balsa/log/batch"
	"balsa/log/vfs"
)

var errDisk = errors.New("disk error")

func isData(op vfs.Op) bool { return strings.HasSuffix(op.Path, dataSuffix) }

// failData makes the operations of a kind on data files fail with errDisk.
func failData(kind vfs.OpKind) vfs.Injection {
	return vfs.Fail(kind).On("*" + dataSuffix).With(errDisk)
}

type faultRun struct {
	t   *testing.T
	mem *vfs.Mem
	fs  *vfs.Fault
	l   *Log
	m   *model
}

func newFaultRun(t *testing.T, c Config) *faultRun {
	mem := newMem(t)
	r := &faultRun{t: t, mem: mem, fs: vfs.NewFault(mem, nil), m: newModel()}
	r.l, _ = open(t, r.fs, c)
	return r
}

// append appends each value as a batch of its own. If that succeeds it adds them to the model.
func (r *faultRun) append(values ...string) error {
	var batches []batch.Batch
	for i, v := range values {
		batches = append(batches, batch.Build([][]byte{[]byte(v)}, int64(1000+i)))
	}
	err := r.l.Append(batches, sameEpoch(batches, 1), FlushAsConfigured)
	if err == nil {
		for _, b := range batches {
			r.m.append(b, 1)
		}
	}
	return err
}

func (r *faultRun) mustAppend(values ...string) {
	r.t.Helper()
	if err := r.append(values...); err != nil {
		r.t.Fatal(err)
	}
}

// reopen opens the log as after a kill: all writes are in the page cache.
func (r *faultRun) reopen() {
	r.t.Helper()
	l, _, err := Open(testDir, Options{FS: r.mem})
	if err != nil {
		r.t.Fatal(err)
	}
	r.l = l
}

func TestFailedWriteIsUndone(t *testing.T) {
	for _, written := range []int{0, 1, 60, 75, 200} {
		for _, cause := range []error{vfs.ErrNoSpace, errDisk} {
			r := newFaultRun(t, Config{FlushEveryAppend: true})
			r.mustAppend("first", "second")
			r.fs.Inject(failData(vfs.OpWrite).With(cause).Torn(written))
			if err := r.append("lost", "lost too", "and this"); !errors.Is(err, cause) || errors.Is(err, ErrFailed) {
				t.Fatalf("append answers %v", err)
			}
			r.fs.SetRule(nil)
			check(t, r.l, r.m)
			r.mustAppend("third")
			check(t, r.l, r.m)
			r.reopen()
			check(t, r.l, r.m)
		}
	}
}

func TestFailedUndoLatches(t *testing.T) {
	for _, kind := range []vfs.OpKind{vfs.OpTruncate, vfs.OpSync} {
		r := newFaultRun(t, Config{})
		r.mustAppend("first")
		toSector := sectorSize - int(r.l.Size()) // a full disk takes whole blocks of a write; the last one has zeros behind the data
		r.fs.Inject(failData(vfs.OpWrite).With(vfs.ErrNoSpace).Torn(toSector), failData(kind))
		if err := r.append(strings.Repeat("lost", 300)); !errors.Is(err, ErrFailed) || !errors.Is(err, errDisk) {
			t.Fatalf("append answers %v", err)
		}
		if err := r.append("refused"); !errors.Is(err, ErrFailed) {
			t.Fatalf("append to a failed log answers %v", err)
		}
		check(t, r.l, r.m) // reads still work
		r.reopen()
		check(t, r.l, r.m)
	}
}

func TestFailedFsyncLatchesForGood(t *testing.T) {
	r := newFaultRun(t, Config{FlushEveryAppend: true})
	r.mustAppend("first")
	r.fs.Inject(failData(vfs.OpSync).Nth(1))
	if err := r.append("in doubt"); !errors.Is(err, ErrFailed) {
		t.Fatalf("append answers %v", err)
	}
	r.fs.SetRule(nil) // a second fsync would succeed without writing the data
	if r.l.DurableIndex() != 1 {
		t.Errorf("durable index %d", r.l.DurableIndex())
	}
	for name, err := range map[string]error{
		"append": r.append("refused"), "sync": r.l.Sync(), "failed": r.l.Failed(), "truncate": r.l.TruncateSuffix(2),
		"checkpoint": r.l.SaveCheckpoint(Checkpoint{Index: 1}), "reset": r.l.Reset(5, 5, 5, nil), "close": r.l.Close(),
	} {
		if !errors.Is(err, ErrFailed) {
			t.Errorf("%s answers %v", name, err)
		}
	}
}

// After a failed fsync the page cache shows data that the disk lacks, and a later fsync succeeds
// without writing it. Raft relies on the entries that the log shows after it was opened again, so
// they must be on the disk.
func TestReopenedAfterAFailedFsync(t *testing.T) {
	for seed := range uint64(20) {
		r := newFaultRun(t, Config{FlushEveryAppend: true})
		r.mustAppend("first")
		r.fs.Inject(failData(vfs.OpSync).Nth(1))
		if err := r.append("in doubt", "and this"); !errors.Is(err, ErrFailed) {
			t.Fatalf("append answers %v", err)
		}
		if err := r.l.Close(); !errors.Is(err, ErrFailed) {
			t.Fatalf("close answers %v", err)
		}
		r.reopen()
		shown := r.l.LastIndex()
		after, _ := open(t, r.mem.Crash(seed), Config{})
		if got := after.LastIndex(); got != shown {
			t.Fatalf("seed %d: the log showed %d entries, and has %d after a power cut", seed, shown, got)
		}
	}
}

// If memory is short, the kernel may drop pages while a log is opened after a failed fsync. Data
// that was read a moment ago is then missing. The log must not take it for durable.
func TestCacheDroppedWhileReopening(t *testing.T) {
	r := newFaultRun(t, Config{FlushEveryAppend: true})
	r.mustAppend("first")
	r.fs.Inject(failData(vfs.OpSync).Nth(1))
	if err := r.append("in doubt"); !errors.Is(err, ErrFailed) {
		t.Fatalf("append answers %v", err)
	}
	// The fsync of the directory is the first operation after all data was read.
	r.fs.Inject(vfs.Call(func() { r.must(r.mem.DropCache(r.l.segments[0].data.path)) }, vfs.OpSyncDir).On(path.Base(testDir)))
	if _, _, err := Open(testDir, Options{FS: r.fs}); !errors.Is(err, ErrFailed) {
		t.Errorf("open answers %v", err)
	}
	r.reopen()
	check(t, r.l, r.m)
}

func TestBackgroundFlush(t *testing.T) {
	r := newFaultRun(t, Config{FlushBytes: 1})
	release := make(chan struct{})
	r.fs.Inject(vfs.Hold(release, vfs.OpSync).On("*" + dataSuffix).With(errDisk))
	r.mustAppend("one")
	r.mustAppend("two") // although the fsync hangs
	check(t, r.l, r.m)
	close(release)
	r.l.background.Wait()
	if err := r.append("three"); !errors.Is(err, ErrFailed) {
		t.Errorf("after a failed background fsync append answers %v", err)
	}
}

func TestFailedRollLeavesTheLogUsable(t *testing.T) {
	for _, suffix := range []string{dataSuffix, indexSuffix} {
		for _, kind := range []vfs.OpKind{vfs.OpOpen, vfs.OpWrite} {
			r := newFaultRun(t, Config{SegmentBytes: 200, FlushEveryAppend: true})
			r.mustAppend("first", "second")
			r.fs.Inject(vfs.Fail(kind).On("*" + suffix).With(vfs.ErrNoSpace))
			if err := r.append("third"); err == nil || errors.Is(err, ErrFailed) {
				t.Fatalf("%s of %s fails: append answers %v", kind, suffix, err)
			}
			check(t, r.l, r.m)
			r.fs.Inject()
			r.mustAppend("third")
			r.mustAppend("fourth")
			check(t, r.l, r.m)
			r.reopen()
			check(t, r.l, r.m)
		}
	}
}

func TestEveryByteIsWrittenOnce(t *testing.T) {
	r := newFaultRun(t, Config{SegmentBytes: 200_000, FlushEveryAppend: true})
	r.fs.Reset(isData)
	appends := int64(0)
	for range 40 {
		r.mustAppend(strings.Repeat("x", 15_000), strings.Repeat("y", 10_000), "z")
		appends++
	}
	if got := r.fs.Count(vfs.OpWrite); got.Bytes != r.l.Size() || got.Ops != appends {
		t.Errorf("%d writes of %d bytes for %d appends of %d bytes", got.Ops, got.Bytes, appends, r.l.Size())
	}
	if got := r.fs.Count(vfs.OpSync); got.Ops != appends {
		t.Errorf("%d fsyncs for %d appends", got.Ops, appends)
	}
	if got := r.fs.Count(vfs.OpRead); got.Ops != 0 {
		t.Errorf("%d reads", got.Ops)
	}
}

func TestTailReadsDoNoIO(t *testing.T) {
	r := newFaultRun(t, Config{})
	for range 100 {
		r.mustAppend("a", "b", "c")
	}
	r.fs.Reset(nil)
	for o := Offset(200); o < 300; o++ {
		s, err := r.l.Read(o, 300, 1<<20, true)
		if err != nil {
			t.Fatal(err)
		}
		s.Release()
		if _, err := r.l.Info(Index(o) + 1); err != nil {
			t.Fatal(err)
		}
	}
	if got := r.fs.Count(vfs.OpRead); got.Ops != 0 {
		t.Errorf("%d reads", got.Ops)
	}
}

// A log that is about to be deleted is not made durable first. If it is not deleted after all, no
// acknowledged record is lost.
func TestDiscardedLogIsNotFlushed(t *testing.T) {
	r := newFaultRun(t, Config{FlushEveryAppend: true})
	r.mustAppend("one", "two")
	r.fs.Reset(nil)
	r.l.Discard()
	if err := errors.Join(r.l.SaveCheckpoint(Checkpoint{Index: 1}), r.l.Close()); err != nil {
		t.Fatal(err)
	}
	for _, kind := range []vfs.OpKind{vfs.OpWrite, vfs.OpSync, vfs.OpSyncDir, vfs.OpTruncate} {
		if n := r.fs.Count(kind).Ops; n != 0 {
			t.Errorf("%d operations of kind %s", n, kind)
		}
	}
	r.reopen()
	if got := r.l.LastIndex(); got != 2 {
		t.Errorf("%d entries after all, want 2", got)
	}
}
