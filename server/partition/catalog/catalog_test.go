package catalog

import (
	"bytes"
	"reflect"
	"runtime"
	"testing"

	"balsa/internal/wire"
	"balsa/log/batch"
)

func segment(base, next batch.Offset) Change {
	s := Segment{Object: Object{Base: base, Epoch: 3, Nonce: uint64(base) << 40}, Next: next, MaxTimestamp: int64(next), Bytes: 100}
	return Add(s, []EpochStart{{Epoch: batch.Epoch(base / 20), Offset: base}})
}

// apply passes each change through its encoding.
func apply(t testing.TB, c *Catalog, logStart batch.Offset, changes ...Change) *Catalog {
	t.Helper()
	for _, change := range changes {
		var read Change
		if err := wire.Decode(wire.Append(nil, &change), &read); err != nil {
			t.Fatal(err)
		}
		c = c.Apply(&read, logStart)
	}
	return c
}

func four(t testing.TB) *Catalog {
	t.Helper()
	return apply(t, new(Catalog), 0, segment(0, 10), segment(10, 20), segment(20, 30), segment(30, 40))
}

func TestChangesNeverLoseARecord(t *testing.T) {
	for name, c := range map[string]struct {
		logStart           batch.Offset
		changes            []Change
		first, end, local  batch.Offset
		segments, released int
	}{
		"a hole is refused":              {0, []Change{segment(41, 50)}, 0, 40, 0, 4, 0},
		"unless it is deleted":           {45, []Change{segment(45, 50)}, 0, 50, 0, 5, 0},
		"a repetition is refused":        {0, []Change{segment(30, 40)}, 0, 40, 0, 4, 0},
		"eviction ends at a segment":     {0, []Change{Evict(25)}, 0, 40, 20, 4, 0},
		"and within the archive":         {0, []Change{Evict(99), Evict(10)}, 0, 40, 40, 4, 0},
		"release stops at the log start": {15, []Change{Release(30, 1)}, 10, 40, 0, 3, 1},
		"all may go if all is local":     {0, []Change{Release(40, 1), Evict(40)}, 0, 0, 0, 0, 4},
		"but not after an eviction":      {0, []Change{Evict(10), Release(40, 1)}, 0, 40, 10, 4, 0},
		"only local ones are retracted":  {0, []Change{Evict(20), Retract(0, 1)}, 0, 20, 20, 2, 2},
		"forget ends at its object":      {30, []Change{Release(30, 1), Forget(segment(10, 20).segment.Object), Forget(Object{Base: 77})}, 30, 40, 0, 1, 1},
	} {
		before := four(t)
		got := apply(t, before, c.logStart, c.changes...)
		var first batch.Offset
		if len(got.Segments) > 0 {
			first = got.Segments[0].Base
		}
		if first != c.first || got.End() != c.end || got.LocalStart != c.local || len(got.Segments) != c.segments ||
			len(got.Released) != c.released || got.Bytes != 100*int64(c.segments) {
			t.Errorf("%s: %+v", name, got)
		}
		if !reflect.DeepEqual(before, four(t)) {
			t.Errorf("%s: the earlier catalog has changed", name)
		}
		if read, rest, err := Split(Join(got, []byte{5, 1})); err != nil || !reflect.DeepEqual(read, got) || !bytes.Equal(rest, []byte{5, 1}) {
			t.Errorf("%s: read %+v, %v, %v", name, read, rest, err)
		}
	}
}

func TestEpochsFollowTheSegments(t *testing.T) {
	if got, want := apply(t, four(t), 30, Release(30, 1)).Epochs, []EpochStart{{1, 20}}; !reflect.DeepEqual(got, want) {
		t.Errorf("after a release: %v", got)
	}
	if got, want := four(t).Part(10, 20).Epochs, []EpochStart{{0, 0}}; !reflect.DeepEqual(got, want) {
		t.Errorf("of a part: %v", got)
	}
}

func TestAPartitionWithoutAnArchiveKeepsItsFormat(t *testing.T) {
	if got := Join(new(Catalog), []byte{5, 1}); !bytes.Equal(got, []byte{5, 1}) {
		t.Errorf("state %v", got)
	}
}

func TestObjectNames(t *testing.T) {
	o := Object{Base: 12, Epoch: 3, Nonce: 0xab}
	for name, want := range map[string]bool{
		"00000000000000000012-3-00000000000000ab.segment": true, o.Name() + ".x.tmp": true, "12-3-ab.segment": false, "notes": false, "": false,
	} {
		if got, ok := ParseObject(name); ok != want || ok && got != o {
			t.Errorf("%q: %+v, %v", name, got, ok)
		}
	}
}

func large() []byte {
	c := new(Catalog)
	for i := range batch.Offset(100_000) {
		s := Segment{
			Object: Object{Base: i << 16, Epoch: 300, Nonce: uint64(i)}, Next: (i + 1) << 16,
			MaxTimestamp: 1 << 41, Uploaded: 1 << 41, Bytes: 64 << 20, TableBytes: 2000,
		}
		c = c.Apply(new(Add(s, nil)), 0)
	}
	return Join(c, nil)
}

func TestManySegmentsTakeLittleMemory(t *testing.T) {
	state := large()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	c, _, err := Split(state)
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; err != nil || len(c.Segments) != 100_000 || used > 8<<20 || len(state) > 5<<20 {
		t.Errorf("%v: %d bytes in memory, %d in the checkpoint", err, used, len(state))
	}
}

// BenchmarkStart is the work of a starting node for 100,000 segments.
func BenchmarkStart(b *testing.B) {
	state := large()
	b.ReportAllocs()
	for b.Loop() {
		if _, _, err := Split(state); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(len(state)), "checkpoint-bytes")
}

func FuzzChange(f *testing.F) {
	for _, c := range []Change{segment(40, 50), Evict(20), Release(20, 1), Retract(10, 1), Forget(Object{}), SetMark(Mark{Archive: 1})} {
		f.Add(Join(four(f), nil), wire.Append(nil, &c))
	}
	f.Fuzz(func(t *testing.T, state, entry []byte) {
		c, _, err := Split(state)
		var change Change
		if err != nil || wire.Decode(entry, &change) != nil {
			return
		}
		if _, _, err := Split(Join(c.Apply(&change, 15), nil)); err != nil {
			t.Error(err)
		}
	})
}
