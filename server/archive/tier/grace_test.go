package tier

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"balsa/server/archive/archivetest"
	"balsa/server/archive/lease"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store/storetest"
)

func (f *fixture) has(name string) bool { return slices.Contains(f.Store.Names(), name) }

func TestSweepDeletesOnlyOrphansAfterTheGraceTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.tier.DeleteDelay = func() time.Duration { return time.Hour }
		f.grow(3)
		f.Restart()
		folder, epoch := f.current().Folder(), f.current().Epoch
		strangers := []string{
			folder.Path(catalog.Object{Epoch: epoch + 1}),
			folder.Path(catalog.Object{Epoch: epoch - 1, Base: f.catalog().End()}), // the log has not passed it
			string(folder) + "/notes.txt",
		}
		orphans := []string{
			folder.Path(catalog.Object{Epoch: epoch - 1}), folder.Path(catalog.Object{Epoch: epoch}), f.path(0) + ".1234.tmp",
		}
		for _, name := range slices.Concat(strangers, orphans) {
			f.put(name)
		}
		f.current().inDoubt = true
		before := f.Store.Names()
		if f.Must(f.sweep()); !slices.Equal(f.Store.Names(), before) {
			t.Error("swept while the outcome of an entry was unknown")
		}
		f.current().inDoubt = false
		f.Must(f.sweep())
		time.Sleep(time.Hour - time.Second)
		f.Restart() // the grace time outlasts the leader
		strangers[0] = folder.Path(catalog.Object{Epoch: f.current().Epoch + 1})
		f.Store.Lose(folder.Path(catalog.Object{Epoch: epoch + 1}))
		f.put(strangers[0])
		if f.Must(f.sweep()); slices.ContainsFunc(orphans, func(name string) bool { return !f.has(name) }) {
			t.Errorf("within the grace time the store has %q", f.Store.Names())
		}
		time.Sleep(time.Second)
		f.Must(f.sweep())
		f.checkStore(strangers...)
	})
}

func TestAnIdleNodeDeletesAnOrphanWhenItIsDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.tier.DeleteDelay = func() time.Duration { return time.Minute }
		f.idle.Store(true)
		f.grow(2)
		f.put(f.current().Folder().Path(catalog.Object{}))
		f.Must(f.sweep())
		time.Sleep(time.Minute)
		f.runSteps()
		f.checkStore()
	})
}

func TestOnlyAMarkedTopicIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.grow(2)
		f.keep, f.tier.DeleteDelay = 2*time.Hour, func() time.Duration { return time.Minute }
		deleted := catalog.FolderOf([16]byte{9}, 3).Path(catalog.Object{})
		unknown := catalog.FolderOf([16]byte{8}, 0).Path(catalog.Object{})
		f.put(deleted)
		f.put(unknown)
		mark := func(timeline int, id byte) {
			err := MarkTopics(t.Context(), f.Store, timeline, func(topic [16]byte) bool { return topic[0] == id })
			f.Must(err)
		}
		sweep := func() time.Time {
			next, err := f.tier.SweepTopics(t.Context(), func(topic [16]byte) bool { return topic == archivetest.Topic() })
			f.Must(err)
			return next
		}
		mark(1, 9)
		mark(2, 8) // by a promotion that has failed
		if next := sweep(); !f.has(deleted) || time.Until(next) != f.keep {
			t.Errorf("the next is due in %v, and the store has %q", time.Until(next), f.Store.Names())
		}
		f.Store.Intercept(func(_ storetest.Op, name string) (none storetest.Fault) {
			if name == catalog.TopicFolder([16]byte{9}) {
				t.Error("a folder is listed again within its grace time")
			}
			return none
		})
		sweep()
		f.Store.Intercept(nil)
		known := func(topic [16]byte) bool { return topic == archivetest.Topic() }
		if topic, found, err := UnmarkedTopic(t.Context(), f.Store, known); topic[0] != 8 || !found || err != nil {
			t.Errorf("unmarked: %x, %v, %v", topic, found, err)
		}
		time.Sleep(f.keep)
		if mark(1, 9); !sweep().IsZero() || f.has(deleted) || !f.has(unknown) {
			t.Errorf("after the grace time the store has %q", f.Store.Names())
		}
	})
}

func TestNothingIsDeletedThatAnAbandonedTimelineNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.tier.Timeline, f.tier.KeepUntil = 2, time.Now().Add(time.Hour)
		f.checkKeptUntil(func() { time.Sleep(time.Hour) })
	})
}

func TestNothingIsDeletedDuringAFreeze(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.freezes = lease.Freezes{{Until: time.Now().Add(72 * time.Hour).UnixMilli()}}
		f.checkKeptUntil(func() { f.freezes = nil })
	})
}

func TestAnIdleNodeDeletesAnOrphanWhenAFreezeEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.freezes = lease.Freezes{{Until: time.Now().Add(72 * time.Hour).UnixMilli()}}
		f.idle.Store(true)
		f.grow(2)
		f.put(f.current().Folder().Path(catalog.Object{}))
		f.Must(errors.Join(f.sweep(), f.sweep()))
		f.freezes = nil
		f.runSteps()
		f.checkStore()
	})
}

// checkKeptUntil expects that a released segment, an orphan and a deleted topic stay until an event.
func (f *fixture) checkKeptUntil(event func()) {
	ctx := f.T.Context()
	f.grow(3)
	released, topic := f.path(0), catalog.FolderOf([16]byte{9}, 0).Path(catalog.Object{})
	orphan := f.current().Folder().Path(catalog.Object{})
	f.put(topic)
	f.put(orphan)
	_, err := f.Partition().DeleteRecords(ctx, f.catalog().Segments[0].Next)
	marking := MarkTopics(ctx, f.Store, f.tier.Timeline, func(id [16]byte) bool { return id[0] == 9 })
	f.Must(errors.Join(err, marking))
	clean := func() {
		_, err := f.tier.SweepTopics(ctx, func(id [16]byte) bool { return id[0] != 9 })
		f.Must(errors.Join(err, f.sweep(), f.sweep()))
	}
	if clean(); !f.has(released) || !f.has(topic) || !f.has(orphan) {
		f.T.Errorf("the store has %q", f.Store.Names())
	}
	event()
	clean()
	f.checkStore()
}

func TestAShorterRetentionOfTheBackupIsNoticedSoonAfterAStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.keep = 7 * 24 * time.Hour
		f.grow(2)
		_, err := f.Partition().DeleteRecords(t.Context(), f.catalog().Segments[0].Next)
		f.Must(errors.Join(err, f.try()))
		f.keep = time.Minute
		time.Sleep(time.Minute)
		f.runSteps()
		f.checkStore()
	})
}

func TestTheBackupLearnsOfALostSegmentThatHasLeftTheLog(t *testing.T) {
	f := newFixture(t)
	f.tier.Backup, f.keep = true, time.Hour
	f.grow(3)
	first := f.path(0)
	_, err := f.Partition().DeleteRecords(t.Context(), f.catalog().Segments[0].Next)
	if f.Must(errors.Join(err, f.sweep())); f.suspect != 0 {
		t.Error("suspected without a loss")
	}
	f.Store.Lose(first)
	if f.Must(f.sweep()); f.suspect != f.catalog().Released[0].Time {
		t.Errorf("suspected up to %d, want the time of %+v", f.suspect, f.catalog().Released)
	}
}

func TestASegmentBeyondTheLogShowsACopy(t *testing.T) {
	f := newFixture(t)
	f.grow(2)
	for _, want := range []string{"", "the archive has later records of t-0"} {
		if got, err := Ahead(t.Context(), f.Store, f.Manager().Leaders()); got != want || err != nil {
			t.Errorf("%q, %v; want %q", got, err, want)
		}
		f.put(f.current().Folder().Path(catalog.Object{Base: f.Leader().Log.NextOffset()}))
	}
}

func TestDisputedClockDeletesNoObject(t *testing.T) {
	f := newFixture(t)
	f.grow(4)
	agreed := false
	f.tier.ClockAgreed = func(time.Time) bool { return agreed }
	first, orphan := f.path(0), f.current().Folder().Path(catalog.Object{Epoch: f.current().Epoch})
	f.put(orphan)
	_, err := f.Partition().DeleteRecords(t.Context(), f.catalog().Segments[1].Base)
	f.Must(err)
	f.Must(f.sweep())
	f.grow(1) // uploads go on
	if f.checkStore(orphan); f.path(0) != first {
		t.Error("a segment was released")
	}
	agreed = true
	if f.Must(f.sweep()); f.has(first) {
		t.Error("the object stays although the clock is agreed")
	}
}
