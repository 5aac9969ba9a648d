package log

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"balsa/log/batch"
	"balsa/log/journal"
	"balsa/log/vfs"
)

func openJournaled(t *testing.T, fs vfs.FS, c Config) *Log {
	t.Helper()
	j, err := journal.Open(journal.Config{FS: fs, Root: "data", LeastLogs: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = j.Close() })
	l, _, err := Open(testDir, Options{FS: fs, Config: c, Journal: j})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// Small appends are durable without an fsync of their segment, also if the topic has a flush.ms.
// Large ones fsync their segment and do not go to the journal.
func TestOnlySmallAppendsAreJournaled(t *testing.T) {
	fs := vfs.NewFault(newMem(t), nil)
	l := openJournaled(t, fs, Config{FlushEveryAppend: true, FlushInterval: time.Second})
	appendOf := func(size int) {
		t.Helper()
		b := []batch.Batch{batch.Build([][]byte{make([]byte, size)}, 1)}
		if err := l.Append(b, []Epoch{1}, FlushAsConfigured); err != nil {
			t.Fatal(err)
		}
		if l.DurableIndex() != l.LastIndex() {
			t.Fatalf("entry %d is not durable", l.LastIndex())
		}
	}
	isJournal := func(op vfs.Op) bool { return !isData(op) && op.Kind != vfs.OpSyncDir }
	fs.Reset(isData)
	for range 10 {
		appendOf(1000)
	}
	if err := l.Tick(time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	l.background.Wait()
	if n := fs.Count(vfs.OpSync).Ops; n != 0 {
		t.Errorf("%d fsyncs of the segment for small appends", n)
	}
	appendOf(maxJournaled)
	if n := fs.Count(vfs.OpSync).Ops; n != 1 {
		t.Errorf("%d fsyncs of the segment for a large append", n)
	}
	fs.Reset(isJournal)
	appendOf(maxJournaled)
	if n := fs.Count(vfs.OpWrite).Bytes; n > 4*entrySize {
		t.Errorf("%d bytes beside the segment for a large append", n)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}

// Zeros make only the fsyncs of a segment cheaper. An append writes none while the journal saves
// these fsyncs.
func TestJournaledAppendsWriteNoZeros(t *testing.T) {
	for _, c := range []struct {
		size             int
		journaled, zeros bool
	}{
		{200, true, false},
		{maxBufferedAppend, true, false},
		{blockSize, false, true},
	} {
		fs := vfs.NewFault(newMem(t), nil)
		config := journal.Config{FS: fs, Root: "data", LeastLogs: 2}
		if c.journaled {
			config.LeastLogs = 1
		}
		j, err := journal.Open(config)
		if err != nil {
			t.Fatal(err)
		}
		l, _, err := Open(testDir, Options{FS: fs, Journal: j})
		if err != nil {
			t.Fatal(err)
		}
		var first int64
		for i := range 20 {
			if err := l.Append([]batch.Batch{batch.Build([][]byte{make([]byte, c.size)}, 1)}, []Epoch{1}, FlushNow); err != nil {
				t.Fatal(err)
			}
			if i == 0 { // only now the log knows whether the journal takes its bytes
				first = l.Size()
				fs.Reset(isData)
			}
		}
		if zeros := fs.Count(vfs.OpWrite).Bytes - (l.Size() - first); zeros > 0 != c.zeros {
			t.Errorf("%+v: %d zeros", c, zeros)
		}
		if err := errors.Join(l.Close(), j.Close()); err != nil {
			t.Error(err)
		}
	}
}

// Several appends wait for one Sync, so the tail moves to larger buffers. Another log uses the
// buffers that it releases.
func TestGrowingTailSurvivesPowerCut(t *testing.T) {
	mem := newMem(t)
	fs := vfs.NewFault(mem, nil)
	l := openJournaled(t, fs, Config{})
	fs.Reset(isData)
	var want []byte
	for i := range 10 {
		b := batch.Build([][]byte{bytes.Repeat([]byte{byte(i + 1)}, 3000)}, 1)
		if err := l.Append([]batch.Batch{b}, []Epoch{1}, FlushByCaller); err != nil {
			t.Fatal(err)
		}
		want = append(want, b...)
		for size := blockSize; size <= maxJournaled; size *= 2 {
			other := buffers.Get(size)
			clear(other)
			buffers.Put(other)
		}
	}
	if err := l.Sync(); err != nil || fs.Count(vfs.OpSync).Ops != 0 {
		t.Fatalf("%v, %d fsyncs of the segment", err, fs.Count(vfs.OpSync).Ops)
	}
	for seed := range uint64(10) {
		after := mem.Crash(seed)
		j, err := journal.Open(journal.Config{FS: after, Root: "data"})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := after.ReadFile(files(t, after, dataSuffix)[0]); err != nil || !bytes.HasPrefix(got, want) {
			t.Errorf("seed %d: the segment lacks durable bytes: %v", seed, err)
		}
		if err := j.Close(); err != nil {
			t.Error(err)
		}
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
}

// After a power cut the journal may have the only copy of entries that the checkpoint covers. If the
// journal was deleted, the log must not open without them.
func TestLostJournalIsNoticed(t *testing.T) {
	fs := newMem(t)
	j, err := journal.Open(journal.Config{FS: fs, Root: "data", LeastLogs: 1})
	if err != nil {
		t.Fatal(err)
	}
	options := Options{FS: fs, Config: Config{FlushEveryAppend: true}, Journal: j}
	l, _, err := Open(testDir, options)
	if err != nil {
		t.Fatal(err)
	}
	for range 5 {
		if err := l.Append([]batch.Batch{batch.Build([][]byte{[]byte("value")}, 5)}, []Epoch{1}, FlushNow); err != nil {
			t.Fatal(err)
		}
	}
	saved := Checkpoint{Index: l.LastIndex(), State: []byte("state")}
	if err := l.SaveCheckpoint(saved); err != nil {
		t.Fatal(err)
	}
	noticed := 0
	for seed := range uint64(20) {
		options.FS, options.Journal = fs.Crash(seed), nil
		if err := options.FS.RemoveAll("data/journal"); err != nil {
			t.Fatal(err)
		}
		l, _, err := Open(testDir, options)
		switch {
		case errors.Is(err, ErrCorrupt):
			noticed++
		case err != nil:
			t.Fatal(err)
		case l.LastIndex() < saved.Index:
			t.Fatalf("the log opens with entry %d as its last, but the checkpoint covers %d", l.LastIndex(), saved.Index)
		}
	}
	if noticed == 0 {
		t.Error("no power cut took an entry: the test proves nothing")
	}
	if err := errors.Join(l.Close(), j.Close()); err != nil {
		t.Error(err)
	}
}

// A replica may be deleted and come back. After a power cut the journal must not write entries of the
// first log to the second.
func TestDeletedLogStaysDeleted(t *testing.T) {
	fs := newMem(t)
	config := journal.Config{FS: fs, Root: "data", LeastLogs: 1}
	j, err := journal.Open(config)
	if err != nil {
		t.Fatal(err)
	}
	var l *Log
	for _, entries := range []int{5, 1} {
		if l, _, err = Open(testDir, Options{FS: fs, Config: Config{FlushEveryAppend: true}, Journal: j}); err != nil {
			t.Fatal(err)
		}
		for range entries {
			if err := l.Append([]batch.Batch{batch.Build([][]byte{[]byte("value")}, 5)}, []Epoch{1}, FlushNow); err != nil {
				t.Fatal(err)
			}
		}
		if entries > 1 {
			l.Discard()
			if err := errors.Join(l.Close(), fs.RemoveAll(testDir)); err != nil {
				t.Fatal(err)
			}
		}
	}
	for seed := range uint64(20) {
		config.FS = fs.Crash(seed)
		again, err := journal.Open(config)
		if err != nil {
			t.Fatal(err)
		}
		l, _, err := Open(testDir, Options{FS: config.FS, Journal: again})
		if err != nil {
			t.Fatal(err)
		}
		if l.LastIndex() != 1 {
			t.Fatalf("seed %d: the log ends with entry %d, want 1", seed, l.LastIndex())
		}
		if err := errors.Join(l.Close(), again.Close()); err != nil {
			t.Error(err)
		}
	}
	if err := errors.Join(l.Close(), j.Close()); err != nil {
		t.Error(err)
	}
}
