package log

import (
	"bytes"
	"errors"
	"io"
	"syscall"
	"testing"

	"balsa/log/batch"
	"balsa/log/vfs"
)

func verifyAll(l *Log) (bytes int64, err error) {
	for next, n := Index(0), 1; n > 0; bytes += int64(n) {
		next, n, err = l.Verify(next, 700)
	}
	return bytes, err
}

func TestVerifyFindsAFlippedBit(t *testing.T) {
	disk := vfs.NewMem()
	k := newKeyedLog(t, 1, disk)
	k.fill(200, 10)
	if bytes, err := verifyAll(k.l); err != nil || bytes != k.l.Size() {
		t.Fatalf("verified %d of %d bytes: %v", bytes, k.l.Size(), err)
	}
	s := k.l.segments[1]
	f, err := disk.OpenFile(s.data.path, false)
	if err != nil {
		t.Fatal(err)
	}
	for _, pos := range []int64{7, 11, 16, 20, s.size - 1} { // offset, length, magic, CRC, a record
		for _, damaged := range []bool{true, false} {
			b := []byte{0}
			_, _ = f.ReadAt(b, pos)
			_, _ = f.WriteAt([]byte{b[0] ^ 1}, pos)
			if _, err := verifyAll(k.l); errors.Is(err, ErrCorrupt) != damaged {
				t.Errorf("byte %d, damaged %t: %v", pos, damaged, err)
			}
		}
	}
}

func TestFailedReadMakesItsSegmentASuspect(t *testing.T) {
	disk := vfs.Injected(vfs.NewMem())
	k := newKeyedLog(t, 1, disk)
	k.fill(200, 10)
	s, _, err := k.l.ReadEntries(1, 1, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Release()
	for fault, damage := range map[error]bool{syscall.EIO: true, syscall.EILSEQ: true, syscall.ENOMEM: false} {
		k.l.TakeSuspect()
		disk.Inject(vfs.Fail(vfs.OpRead).With(fault))
		sent := s.Send(io.Discard)
		if _, end := k.l.TakeSuspect(); sent == nil || (end == k.l.segments[1].baseIndex) != damage {
			t.Errorf("%v: suspect up to %d", sent, end)
		}
		if _, err := verifyAll(k.l); err == nil || errors.Is(err, ErrCorrupt) != damage {
			t.Errorf("%v: %v", fault, err)
		}
	}
}

// Each byte of three batches changes in turn, apart from their epochs, which no reader of records needs.
func TestIntactBatchesEndBeforeDamage(t *testing.T) {
	disk := vfs.NewMem()
	k := newKeyedLog(t, 1, disk)
	k.fill(200, 10)
	read := func() (Slice, []byte, error) {
		s, err := k.l.Read(0, k.l.segments[1].base, 1<<20, true)
		if err != nil {
			return s, nil, err
		}
		defer s.Release()
		b, err := s.AppendIntact(nil)
		return s, b, err
	}
	_, all, err := read()
	f, opened := disk.OpenFile(k.l.segments[0].data.path, false)
	if err != nil || opened != nil {
		t.Fatal(err, opened)
	}
	stored, _ := disk.ReadFile(k.l.segments[0].data.path)
	start := 0
	for range 3 {
		h := batch.Batch(all[start:]).Header()
		for i := range int(h.Length) {
			if 12 <= i && i < 16 {
				continue
			}
			pos := int64(bytes.Index(stored, all[start:][:h.Length]) + i)
			_, _ = f.WriteAt([]byte{all[start+i] ^ 1}, pos)
			s, got, err := read()
			if len(got) > start || err == nil && (s.NextOffset != h.BaseOffset || len(got) == 0) {
				t.Errorf("byte %d+%d: %d bytes before offset %d: %v", start, i, len(got), s.NextOffset, err)
			}
			if _, end := k.l.TakeSuspect(); end != k.l.segments[1].baseIndex {
				t.Errorf("byte %d of the batch at %d: suspect up to %d", i, start, end)
			}
			_, _ = f.WriteAt(all[start+i:][:1], pos)
		}
		start += int(h.Length)
	}
}

// EIO may pass, so the caller tries again. The other error makes it rebuild the replica.
func TestOpenTellsACorruptFileFromAFailingDisk(t *testing.T) {
	for fault, damage := range map[error]bool{syscall.EIO: false, syscall.EBADMSG: true} {
		disk := vfs.Injected(vfs.NewMem())
		k := newKeyedLog(t, 1, disk)
		k.fill(200, 10)
		if err := k.l.Close(); err != nil {
			t.Fatal(err)
		}
		disk.Inject(vfs.Fail(vfs.OpRead).With(fault))
		if _, _, err := Open(k.l.dir, Options{FS: disk}); err == nil || errors.Is(err, ErrCorrupt) != damage {
			t.Errorf("%v: %v", fault, err)
		}
	}
}
