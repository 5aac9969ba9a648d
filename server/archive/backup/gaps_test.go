package backup

import (
	"testing"
	"time"

	"balsa/server/archive/lease"
)

func TestATimeThatNoNodeHasConfirmedIsInAGap(t *testing.T) {
	f := newFixture(t)
	f.now = time.Now().Add(-time.Hour)
	confirm := func(rounds int) (last int64) {
		for range rounds {
			last = f.round()
			f.lease.Publish(false, func(p *lease.Progress) { p.Confirm(last, time.Now()) })
		}
		return last
	}
	first := confirm(1)
	before := confirm(30) // the cluster is idle, and writes nothing
	f.Fill(2)
	f.now = f.now.Add(time.Minute) // the store is away
	after := confirm(1)
	end := confirm(2)
	for range 8 { // a partition has no leader, and the others go on
		f.Fill(1)
		f.round()
	}
	for at, want := range map[int64]Gap{
		first - 1: {}, before - 1: {}, before + 30_000: {before, after}, after: {}, end + 9000: {}, Latest: {end, Latest},
	} {
		r, err := NewReader(t.Context(), f.opened, at)
		f.Must(err)
		plan := &Plan{Point: f.writer.last, reader: r}
		if got, ok, err := plan.Gap(t.Context(), at); got != want || ok != (want != Gap{}) || err != nil {
			t.Errorf("at %d: %+v, %v, %v; want %+v", at, got, ok, err, want)
		}
	}
	_, plan := f.restore(Latest)
	if reach, err := plan.Reach(t.Context()); reach != end || err != nil {
		t.Errorf("reach %d, %v; want %d", reach, err, end)
	}
}
