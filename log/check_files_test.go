package log

import (
	"errors"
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
