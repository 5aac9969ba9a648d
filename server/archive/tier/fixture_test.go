package tier

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"balsa/internal/timers"
	"balsa/server/archive/archivetest"
	"balsa/server/archive/lease"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store/storetest"
)

// fixture is a tiered partition with small segments, none of which stays on the disk. The test
// takes the steps.
type fixture struct {
	*archivetest.Node
	tier    *Tier
	term    *term
	keep    time.Duration
	freezes lease.Freezes
	idle    atomic.Bool
	suspect int64 // the last argument of Suspect
	later   int64 // a timestamp behind those of all transaction markers
}

func newFixture(t *testing.T, configs ...string) *fixture {
	t.Helper()
	n := archivetest.New(t, append([]string{
		"remote.storage.enable=true", "internal.segment.bytes=2000", "local.retention.bytes=0", "file.delete.delay.ms=0", "retention.ms=-1",
	}, configs...)...)
	f := &fixture{Node: n}
	f.tier = New(Config{
		Store: n.Store, Pace: timers.NewPacer(0), Health: n.Health, Logger: slog.New(slog.DiscardHandler),
		Keep:        func(context.Context) (time.Duration, error) { return f.keep, nil },
		DeleteDelay: func() time.Duration { return 0 },
		Freezes:     func() lease.Freezes { return f.freezes },
		Idle:        func() bool { return f.idle.Load() },
		Timeline:    1, Suspect: func(upTo int64) { f.suspect = upTo },
	})
	return f
}

func (f *fixture) current() *term {
	if l := f.Leader(); f.term == nil || f.term.Epoch != l.Epoch {
		f.term = &term{Leader: l, began: time.Now(), unswept: true, sweepAt: time.Now().Add(time.Hour)}
	}
	return f.term
}

// try takes the steps that are due, up to the first that fails, and trims the log.
func (f *fixture) try() error {
	f.T.Helper()
	defer f.Trim()
	for range 1000 {
		s := f.tier.next(f.current())
		if s == nil {
			return nil
		}
		if err := s.run(f.T.Context()); err != nil {
			return err
		}
	}
	f.T.Fatal("the steps have no end")
	return nil
}

func (f *fixture) runSteps() {
	f.T.Helper()
	f.Must(f.try())
}

func (f *fixture) sweep() error {
	f.current().sweepAt = time.Time{}
	return f.try()
}

// grow adds about so many segments, each of which becomes an object.
func (f *fixture) grow(segments int) {
	f.T.Helper()
	for range segments {
		f.Fill(12)
		f.runSteps()
	}
}

func (f *fixture) catalog() *catalog.Catalog { return f.Leader().View().Catalog }

func (f *fixture) path(k int) string {
	return f.current().Folder().Path(f.catalog().Segments[k].Object)
}

// fail gives all requests of a kind a fault.
func (f *fixture) fail(op storetest.Op, fault storetest.Fault) {
	f.Store.Intercept(func(o storetest.Op, _ string) storetest.Fault {
		if o == op {
			return fault
		}
		return storetest.Fault{}
	})
}

func (f *fixture) put(name string) {
	f.Must(f.Store.Put(f.T.Context(), name, strings.NewReader("x"), 1))
}

// checkStore fails unless the store has exactly the catalog's objects, and the extra ones.
func (f *fixture) checkStore(extra ...string) {
	f.T.Helper()
	want := extra
	for k := range f.catalog().Segments {
		want = append(want, f.path(k))
	}
	if slices.Sort(want); !slices.Equal(f.Store.Names(), want) {
		f.T.Errorf("the store has\n%q, want\n%q", f.Store.Names(), want)
	}
}

// checkAll fails unless a consumer gets every record of Fill from the log start offset on.
func (f *fixture) checkAll() {
	f.T.Helper()
	start, end, _ := f.Partition().Offsets()
	if got := f.Consume(start, 1<<20); len(got) != int(end-start) || got[0].Offset != start {
		f.T.Errorf("a consumer gets %d records, want those from %d to %d", len(got), start, end)
	}
}
