package partition

import (
	"fmt"
	"testing"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/mirroring"
	"balsa/raft"
)

// replayed returns the state of a replica that gets the log only now.
func (f *fixture) replayed() mirroring.State {
	f.t.Helper()
	plog := f.partition().plog
	v, err := NewPreview(f.t.Context(), PreviewConfig{Catalog: f.partition().archived()})
	if err != nil {
		f.t.Fatal(err)
	}
	for i := plog.FirstIndex(); i <= plog.LastIndex(); {
		b, err := plog.Entry(i)
		if err != nil {
			f.t.Fatal(err)
		}
		v.machine.Apply([]raft.Entry{entryOf(i, new(b.Header()), b)})
		i += log.Index(b.Header().Entries())
	}
	return v.machine.mirrorState().State
}

func TestCompactionOfAMirror(t *testing.T) {
	f := newMirror(t, compacted())
	keyed := func(o log.Offset, pairs ...string) batch.Batch {
		return storedAt(o, keyedBatch(t, batch.BuildOptions{}, pairs...))
	}
	// With a delete horizon, the base timestamp is that horizon, and the records count from it.
	horizon := resealed(keyed(3, "a", "1", "b", "-"), func(b batch.Batch) { b[22] |= batch.AttrDeleteHorizon })
	f.mustCopy(mirroring.Write{}, horizon, keyed(5e9, "a", "2"), keyed(1e10, "a", "3"))
	f.mustCopy(mirroring.Write{End: 1e10 + 1}, keyed(2e10, "c", "1", "c", "2"))
	p := f.partition()
	if err := p.plog.RollAged(-1); err != nil || !f.compact() {
		t.Fatal("nothing was compacted: ", err)
	}
	if got := fmt.Sprint(f.visible()); got != "[4:b 10000000000:a=3 20000000000:c=1 20000000001:c=2]" {
		t.Errorf("the log has %s", got)
	}
	found, err := p.ListOffset(0, -1, false)
	if err != nil || found.Offset != 4 || found.Timestamp != 1_699_999_000_000 {
		t.Errorf("the first record is %+v: %v", found, err)
	}
	if got, want := f.replayed(), f.mirrorState(); got != want {
		t.Errorf("a late replica has %+v, want %+v", got, want)
	}

	f.mustCopy(mirroring.Write{End: 2e10 + 2}, sourceTransaction(t, 2e10+2, 1, "open"))
	f.promoteMirror()
	if f.fillSegment(); !f.compact() {
		t.Fatal("nothing was compacted")
	}
	if got, want := f.replayed(), f.mirrorState(); got != want || want.Open != 1 {
		t.Errorf("after the promotion a late replica has %+v, want %+v", got, want)
	}
}

func TestShareGroupReadsAcrossTheHolesOfAMirror(t *testing.T) {
	f := newMirror(t, nil)
	f.image.SetGroupConfigs(group, map[string]string{"share.auto.offset.reset": "earliest"})
	f.initialize()
	f.mustCopy(mirroring.Write{}, storedAt(7, records(t, -1, -1, -1, "a")), storedAt(5e9, records(t, -1, -1, -1, "b")))
	var got []string
	for range 5 {
		got = append(got, f.receive("m", 9)...)
	}
	if fmt.Sprint(got) != "[a/1 b/1]" {
		t.Errorf("received %v", got)
	}
}
