package log

import (
	"bytes"
	"testing"

	"balsa/internal/testenv"
	"balsa/log/batch"
)

func TestEvictDropsOnlyItsEntries(t *testing.T) {
	const entries, size = 30, 1 << 20
	l, _, err := Open(t.TempDir(), Options{Config: Config{SegmentBytes: 9 * size}})
	if err != nil {
		t.Fatal(err)
	}
	b := batch.Build([][]byte{bytes.Repeat([]byte{7}, size)}, 1)
	for range entries {
		if err := l.Append([]batch.Batch{b}, []Epoch{1}, FlushNow); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct {
		first, end Index
		left       int64
	}{{5, 5, 30}, {5, 21, 14}, {21, 27, 8}, {0, 27, 4}, {0, 1000, 2}} {
		l.Evict(step.first, step.end)
		if left := testenv.CachedBytes(t, l.Dir()+"/*.log") / size; left > step.left || left < step.left-2 {
			t.Errorf("after entries %d to %d, %d MiB are cached, want %d", step.first, step.end, left, step.left)
		}
	}
	if got, err := l.Entry(10); err != nil || !bytes.HasSuffix(got, b[len(b)-size:]) {
		t.Errorf("an evicted entry has changed: %v", err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	l.Evict(1, entries)
}

func TestEvictReturnsToBytesThatWereDirty(t *testing.T) {
	const entries, size = 20, 1 << 20
	l, _, err := Open(t.TempDir(), Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	b, next := batch.Build([][]byte{make([]byte, size)}, 1), l.FirstIndex()
	for range entries {
		if err := l.Append([]batch.Batch{b}, []Epoch{1}, FlushByCaller); err != nil {
			t.Fatal(err)
		}
		next = l.Evict(next, l.LastIndex())
	}
	if err := l.Sync(); err != nil {
		t.Fatal(err)
	}
	next = l.Evict(next, entries)
	if left := testenv.CachedBytes(t, l.Dir()+"/*.log"); next != entries || left > 2*largestFolio {
		t.Errorf("%d bytes are cached, and the next call begins at entry %d", left, next)
	}
}
