package backup

import (
	"strings"
	"testing"
	"time"

	"balsa/server/archive/archivetest"
	"balsa/server/archive/lease"
	"balsa/server/archive/object"
)

// roundOfAnotherNode writes an empty round of node 2.
func (f *fixture) roundOfAnotherNode(at int64) {
	path := f.writer.Timeline.path(newName(at, 2, 0, kindEntries))
	f.Must(object.Put(f.T.Context(), f.Store, path, withTable(new(entriesTable), nil)))
}

func TestALateNode(t *testing.T) {
	for missed := range int64(3) { // complete rounds that only another node has written
		f := newFixture(t)
		f.round()
		f.Fill(2)
		last := f.round()
		for n := range missed + 1 {
			f.roundOfAnotherNode(last + (n+1)*Period.Milliseconds())
		}
		_, plan := f.restore(Latest)
		late, since, err := plan.Late(t.Context())
		if f.Must(err); len(late) != int(min(missed, 1)) || since != last {
			t.Errorf("%d missed: %d late groups since %d, want %d", missed, len(late), since, last)
		}
		point, err := plan.reader.commonPoint(t.Context(), plan.Point, plan.wanted)
		if want := map[bool]int64{true: last, false: plan.Point}[missed < 2]; point != want || err != nil {
			t.Errorf("%d missed: point %d, %v; want %d", missed, point, err, want)
		}
	}
}

// Another node has led the group since, and the nodes have confirmed that point together.
func TestNoGroupIsLateAtAConfirmedPoint(t *testing.T) {
	f := newFixture(t)
	f.now = time.Now().Add(-time.Hour) // a point in the future does not count
	f.round()
	f.Fill(2)
	last := f.round()
	point := last + 2*Period.Milliseconds()
	f.roundOfAnotherNode(last + Period.Milliseconds())
	f.roundOfAnotherNode(point)
	f.checkLate(Latest, 1, last)
	f.lease.Publish(false, func(p *lease.Progress) {
		p.Last = point
		p.Confirm(point, time.Now())
	})
	f.checkLate(Latest, 0, 0)
}

func TestTheLatestPointStaysIfANodeHasOnlyMissedARound(t *testing.T) {
	f := newFixture(t)
	f.round()
	f.Fill(2)
	point := f.round() + Period.Milliseconds()
	f.roundOfAnotherNode(point)
	f.now = f.now.Add(Period)
	f.round()
	if plan, err := (&Request{Source: f.opened, At: Latest}).Plan(t.Context()); err != nil || plan.Point != point {
		t.Errorf("plan %+v, %v; want the point %d", plan, err, point)
	}
}

func TestARoundNamesTheGroupsThatItLacks(t *testing.T) {
	for name, fault := range map[string]func(*fixture) (mend func()){
		"the entries are deleted before the cut": func(f *fixture) func() {
			f.dropEntries()
			f.writer.follow()
			return func() {}
		},
		"the entries are deleted after the cut": func(f *fixture) func() {
			f.dropEntries()
			return func() {}
		},
		"the log is damaged": func(f *fixture) func() {
			c := f.writer.chains[f.Leader().ID]
			c.damage.Store(&errStore)
			c.retryAt = time.Now().Add(time.Hour)
			return func() { c.retryAt = time.Time{} }
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, "internal.segment.bytes=1000")
			f.Fill(2)
			whole := f.round()
			f.Fill(30)
			chains := f.writer.follow()
			mend := fault(f)
			for range 2 {
				f.now = f.now.Add(Period)
				f.writer.round(t.Context(), f.now, chains)
			}
			lacking := f.writer.last
			mend()
			for range 3 {
				f.round()
			}
			f.checkLate(whole, 0, whole)
			f.checkLate(lacking, 1, whole)
			f.checkLate(f.writer.last, 0, 0)
		})
	}
}

func TestAGroupStaysLateUntilItHasCaughtUp(t *testing.T) {
	for name, then := range map[string]func(*fixture){
		"rounds are skipped": func(f *fixture) { f.now = f.now.Add(5 * Period) },
		"it has no leader":   func(f *fixture) { f.depose(true) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.Fill(2)
			whole := f.round()
			f.Fill(2)
			c := f.writer.chains[f.Leader().ID]
			c.damage.Store(&errStore)
			c.retryAt = time.Now().Add(time.Hour)
			f.round()
			then(f)
			for range 4 {
				f.round()
			}
			f.checkLate(Latest, 1, whole)
		})
	}
}

func TestAGroupWithoutASnapshotIsLate(t *testing.T) {
	f := newFixture(t)
	f.Fill(2)
	first, chains := f.now.UnixMilli(), f.writer.follow()
	f.Fill(1) // after the cut, so a snapshot would show another moment
	for range 2 {
		f.now = f.now.Add(Period)
		f.writer.round(t.Context(), f.now, chains)
	}
	f.checkLate(Latest, 1, first)
}

// dropEntries deletes entries that the backup lacks, as after rounds that have failed.
func (f *fixture) dropEntries() {
	_, err := f.Partition().DeleteRecords(f.T.Context(), 25)
	f.Must(err)
	f.Leader().Group.KeepFrom(1, 0)
	f.Trim()
}

// checkLate fails unless so many groups are late at a time, and the last whole round is since.
func (f *fixture) checkLate(at int64, groups int, since int64) {
	f.T.Helper()
	_, plan := f.restore(at)
	late, got, err := plan.Late(f.T.Context())
	if f.Must(err); len(late) != groups || groups > 0 && got != since {
		f.T.Errorf("at %d, %d groups are late since %d, want %d since %d", at, len(late), got, groups, since)
	}
}

func TestAnIdleGroupIsNotLateAfterALargeSnapshot(t *testing.T) {
	f := newFixture(t, "cleanup.policy=compact")
	for range 6 {
		f.Produce(archivetest.NoProducer, 1, strings.Repeat("x", 1_000_000))
	}
	chains := f.writer.follow()
	f.writer.snapshots(t.Context(), f.now, chains)
	f.writer.large.Wait()
	for range 2 { // the writer has not noted the snapshot yet
		f.writer.round(t.Context(), f.now, chains)
		f.now = f.now.Add(Period)
	}
	f.round()
	f.round()
	f.checkLate(Latest, 0, 0)
}

func TestAFormerLeaderWritesItsLastEntries(t *testing.T) {
	f := newFixture(t)
	f.round()
	f.Fill(2)
	f.depose(true) // and the election takes some rounds
	point, want := f.round(), f.all()
	f.Fill(1)
	f.round()
	f.round()
	f.check(point, want)
	if f.check(Latest, want); len(f.writer.chains) > 0 {
		t.Error("the writer still follows the group")
	}
}
