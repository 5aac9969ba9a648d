package log

import (
	"errors"
	"io"
	"syscall"
	"testing"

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
	for fault, damage := range map[error]bool{syscall.EIO: true, syscall.ENOMEM: false} {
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
