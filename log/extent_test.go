package log

import (
	"errors"
	"testing"

	"balsa/log/batch"
	"balsa/log/vfs"
)

func TestExtents(t *testing.T) {
	pair := batch.Build([][]byte{{1}, {2}}, 1)
	step := int64(len(pair) + batch.HeaderLen)
	l, _, err := Open("log", Options{FS: vfs.NewMem(), Config: Config{SegmentBytes: 3 * step}})
	if err != nil {
		t.Fatal(err)
	}
	for range 8 {
		if err := l.Append([]batch.Batch{batch.Internal(batch.KindNoop, nil), pair}, []Epoch{1, 1}, FlushNow); err != nil {
			t.Fatal(err)
		}
	}
	for o := range Offset(16) {
		index, base, err := l.IndexOf(o)
		size, again := l.SizeFrom(o)
		if n := o / 2; index != Index(2*n+2) || base != 2*n || errors.Join(err, again) != nil || o > 0 && size != int64(8-n)*step-batch.HeaderLen {
			t.Errorf("offset %d: index %d, base %d, %d bytes, %v, %v", o, index, base, size, err, again)
		}
	}
	if index, _, err := l.IndexOf(16); index != 17 || err != nil || l.SealedOffset() != 12 {
		t.Errorf("the end: index %d, %v; sealed up to %d", index, err, l.SealedOffset())
	}
	if _, _, err := l.IndexOf(17); !errors.Is(err, ErrOffsetOutOfRange) || l.Close() != nil {
		t.Errorf("beyond the end: %v", err)
	}
}
