package backup

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"balsa/server/platform/store/storetest"
)

// cleanerBackoff is the default of log.cleaner.backoff.ms.
const cleanerBackoff = 15 * time.Second

// newCompacted returns a fixture for a synctest bubble, whose cleaner looks at the partition within
// a Period. Each call of clean waits for its next look, and for the compaction.
func newCompacted(t *testing.T) (f *fixture, clean func()) {
	t.Helper()
	f = newFixture(t, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "internal.segment.bytes=1000")
	f.Partition()
	ctx, cancel := context.WithCancel(t.Context())
	var cleaner sync.WaitGroup
	cleaner.Go(func() { f.Manager().RunCleaner(ctx) })
	t.Cleanup(func() { cancel(); cleaner.Wait() })
	look := time.Now().Add(cleanerBackoff)
	time.Sleep(cleanerBackoff - Period)
	return f, func() {
		time.Sleep(time.Until(look) + time.Second)
		look = look.Add(cleanerBackoff)
	}
}

func TestCompactionTakesNothingFromARound(t *testing.T) {
	for _, moment := range []string{"while the first snapshot goes up", "before the cut", "after the cut"} {
		t.Run(moment, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { compactAt(t, moment) }) })
	}
}

// compactAt lets the cleaner run at a moment of a round, and restores that round.
func compactAt(t *testing.T, moment string) {
	f, clean := newCompacted(t)
	at := func(now string) {
		if now == moment {
			f.Fill(20) // they have one key, and seal some segments
			clean()
		}
	}
	f.Fill(2)
	var first sync.Once
	f.Store.Intercept(func(op storetest.Op, _ string) storetest.Fault {
		if op == storetest.Put {
			first.Do(func() { at("while the first snapshot goes up") })
		}
		return storetest.Fault{}
	})
	f.now = f.now.Add(Period)
	f.writer.snapshots(t.Context(), f.now, f.writer.follow())
	f.Fill(2)
	at("before the cut")
	want, chains := f.all(), f.writer.follow()
	at("after the cut")
	f.writer.round(t.Context(), f.now, chains)
	point := f.writer.last
	f.round()
	got, _ := f.restore(point)
	if len(got) == 0 || got[len(got)-1] != want[len(want)-1] {
		t.Errorf("the %d restored records lack the value at offset %d", len(got), want[len(want)-1].Offset)
	}
}

func TestCompactionFollowsTheBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, clean := newCompacted(t)
		f.round()
		f.Fill(20)
		f.round()
		if clean(); len(f.all()) == 20 {
			t.Error("records that the backup has are not compacted")
		}
		f.Fill(20)
		if clean(); len(f.all()) >= 20 {
			t.Error("compaction waits for a backup that has stopped")
		}
	})
}
