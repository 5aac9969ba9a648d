package tier

import (
	"slices"
	"testing"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/mirroring"
)

// Some segments of a mirror have only a gap.
func TestHolesOfAMirrorGoUp(t *testing.T) {
	f := newFixture(t, mirroring.ConfigSource+"="+mirroring.Source{Cluster: "source"}.Config())
	f.Restart() // a replica reads that config only when it opens
	offsets, end := []log.Offset{5e9, 5e9 + 7, 1e10, 2e10, 2e10 + 1, 3e10}, log.Offset(0)
	for _, o := range offsets {
		b := batch.BuildSparse([]batch.Record{{Offset: o, Timestamp: int64(o), Value: make([]byte, 1500)}}, 1)
		a, err := f.Partition().WriteMirror(mirroring.Write{End: int64(end)}, b)
		f.Must(err)
		_, err = a.Wait(t.Context())
		f.Must(err)
		end = o + 1
		f.runSteps()
	}
	if first := f.Leader().Log.FirstOffset(); first <= 2e10+1 {
		t.Fatalf("the disk has the offsets from %d on", first)
	}
	for _, from := range []log.Offset{0, 3e9, 5e9 + 1, 6e9, 1e10 + 1, 2e10 + 2} {
		var got []log.Offset
		for _, r := range f.Consume(from, 1<<20) {
			got = append(got, r.Offset)
		}
		first, _ := slices.BinarySearch(offsets, from)
		if !slices.Equal(got, offsets[first:]) {
			t.Errorf("from offset %d: %v", from, got)
		}
		found, err := f.Partition().ListOffset(int64(from), -1, false)
		if err != nil || found.Offset != offsets[first] {
			t.Errorf("from time %d: %+v, %v", from, found, err)
		}
	}
}
