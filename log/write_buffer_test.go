package log

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"balsa/internal/throttle"
	"balsa/log/batch"
	"balsa/log/vfs"
)

// bufferedLog is a log that uses the journal, with the bytes that were appended to it.
type bufferedLog struct {
	*Log
	t    *testing.T
	disk *vfs.Fault
	want []byte
}

// newBufferedLog returns a log with one batch in its file.
func newBufferedLog(t *testing.T, timestamp int64) *bufferedLog {
	t.Helper()
	disk := vfs.NewFault(newMem(t), nil)
	b := &bufferedLog{Log: openJournaled(t, disk, Config{}), t: t, disk: disk}
	t.Cleanup(func() { _ = b.Close() })
	if err := b.add(1000, timestamp, FlushNow); err != nil {
		t.Fatal(err)
	}
	disk.Reset(isData)
	return b
}

func (b *bufferedLog) add(size int, timestamp int64, flush Flush) error {
	one := batch.Build([][]byte{bytes.Repeat([]byte{byte(b.LastIndex())}, size)}, timestamp)
	err := b.Append([]batch.Batch{one}, []Epoch{1}, flush)
	if err == nil {
		b.want = append(b.want, one...)
	}
	return err
}

// sameBytes checks that a slice has the bytes that were appended, and releases it.
func (b *bufferedLog) sameBytes(s Slice) {
	b.t.Helper()
	defer s.Release()
	var got bytes.Buffer
	if err := s.Send(&got); err != nil || !bytes.Equal(got.Bytes(), b.want) {
		b.t.Fatalf("read %d bytes that differ from the %d appended: %v", got.Len(), len(b.want), err)
	}
}

func (b *bufferedLog) all() Slice {
	b.t.Helper()
	s, _, err := b.ReadEntries(1, b.LastIndex(), 1<<20)
	if err != nil {
		b.t.Fatal(err)
	}
	return s
}

func (b *bufferedLog) inFile() bool {
	file, err := b.disk.ReadFile(files(b.t, b.disk, dataSuffix)[0])
	return err == nil && bytes.HasPrefix(file, b.want)
}

func TestSmallAppendsReachTheirSegmentTogether(t *testing.T) {
	b := newBufferedLog(t, 1)
	for range 100 {
		if err := b.add(1000, 1, FlushNow); err != nil {
			t.Fatal(err)
		}
		b.sameBytes(b.all())
	}
	if writes := b.disk.Count(vfs.OpWrite).Ops; int(writes) != len(b.want)/maxBuffered {
		t.Errorf("%d writes for %d bytes", writes, len(b.want))
	}
	b.disk.Reset(isData)
	if _, err := b.Entry(b.LastIndex()); err != nil || b.disk.Count(vfs.OpRead).Ops > 0 {
		t.Errorf("the last entry was not read from memory: %v", err)
	}
	held := b.all()
	if err := b.Tick(time.Now()); err != nil || !b.inFile() {
		t.Errorf("Tick did not write the rest: %v", err)
	}
	b.sameBytes(held)
}

func TestAppendsThatAreWrittenAtOnce(t *testing.T) {
	for name, c := range map[string]struct {
		size      int
		timestamp int64
		flush     Flush
		runsFull  bool
	}{
		"large":           {maxBufferedAppend, 1, FlushNow, false},
		"without fsync":   {10, 1, FlushAsConfigured, false},
		"without time":    {10, batch.NoTimestamp, FlushNow, false},
		"space is scarce": {10, 1, FlushNow, true},
	} {
		b := newBufferedLog(t, c.timestamp)
		first := b.add(10, c.timestamp, FlushNow)
		b.budget = throttle.NewDisk(func() bool { return c.runsFull })
		if err := errors.Join(first, b.add(c.size, c.timestamp, c.flush)); err != nil || !b.inFile() {
			t.Errorf("%s: the file lacks bytes: %v", name, err)
		}
	}
}

func TestFullDiskKeepsTheWriteBuffer(t *testing.T) {
	b := newBufferedLog(t, 1)
	if err := b.add(1000, 1, FlushNow); err != nil {
		t.Fatal(err)
	}
	b.disk.Inject(vfs.Fail(vfs.OpWrite).On("*.log").With(vfs.ErrNoSpace).Half())
	if err := b.Tick(time.Now()); err != nil {
		t.Errorf("the housekeeping stops: %v", err)
	}
	_, roll := b.RollDrained(b.NextOffset(), 0)
	for _, err := range []error{b.add(1, 1, FlushNow), roll, b.TruncateSuffix(2), b.syncForJournal()} {
		if !errors.Is(err, vfs.ErrNoSpace) || b.Failed() != nil {
			t.Errorf("got %v, and the log has failed with %v", err, b.Failed())
		}
	}
	b.sameBytes(b.all())
	b.disk.Inject()
	if err := b.add(maxBuffered, 1, FlushNow); err != nil || !b.inFile() {
		t.Errorf("with space again, the file lacks bytes: %v", err)
	}
}
