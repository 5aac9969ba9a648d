package backup

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"balsa/server/archive/archivetest"
	"balsa/server/archive/lease"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

// lose removes objects, and returns a function that puts them back.
func (f *fixture) lose(names ...string) (putBack func()) {
	whole := map[string][]byte{}
	for _, name := range names {
		var err error
		whole[name], err = store.ReadAll(f.T.Context(), f.Store, name, 1<<24)
		f.Must(err)
		f.Store.Lose(name)
	}
	return func() {
		for name, data := range whole {
			f.Store.Set(name, data)
		}
	}
}

// history writes rounds, some of them idle, and returns the records at the time of each.
func (f *fixture) history(rounds int, random *rand.Rand) map[int64][]archivetest.Record {
	states := map[int64][]archivetest.Record{}
	for range rounds {
		if random.IntN(3) == 0 {
			f.Fill(1)
		}
		if random.IntN(40) == 0 {
			f.now = f.now.Add(vouchInterval)
		}
		states[f.round()] = f.all()
	}
	f.round()
	return states
}

func (f *fixture) backupObjects() []string {
	return slices.DeleteFunc(f.Store.Names(), func(name string) bool { return !strings.HasPrefix(name, Root+"/2") })
}

func TestEveryLostObjectIsNamed(t *testing.T) {
	f := newFixture(t)
	f.history(20, rand.New(rand.NewPCG(1, 1)))
	f.Store.Set(lease.LeasesFolder+"/node-1.after-x", nil)
	for _, name := range append(f.backupObjects(), lease.ClaimName, lease.Name(1)) {
		if strings.HasSuffix(name, string(kindMetadata)) {
			continue // TestTheLossOfAllMetadataIsNoYoungBackup
		}
		putBack := f.lose(name)
		_, plan := f.restore(Latest)
		if said := errors.Join(slices.Concat(plan.Losses, plan.Missing)...); said == nil || !strings.Contains(said.Error(), name) {
			t.Errorf("%s is lost, and the plan says: %v", name, said)
		}
		putBack()
	}
	for _, name := range f.objects(kindEntries)[:len(f.objects(kindEntries))-1] {
		f.Store.Damage(name, -1)
		if _, plan := f.restore(Latest); len(plan.Losses) == 0 {
			t.Errorf("%s is damaged, and nobody notices", name)
		}
		f.Store.Damage(name, -1)
	}
	if _, plan := f.restore(Latest); len(plan.Losses)+len(plan.Missing) > 0 {
		t.Errorf("a whole backup: %v, %v", plan.Losses, plan.Missing)
	}
}

func TestTheLossOfAllMetadataIsNoYoungBackup(t *testing.T) {
	f := newFixture(t)
	f.history(3, rand.New(rand.NewPCG(1, 1)))
	f.lease.Publish(true, func(p *lease.Progress) { p.Confirm(1, time.Now()) })
	for _, lost := range [][]string{f.objects(kindMetadata), f.backupObjects()} {
		putBack := f.lose(lost...)
		if _, err := (&Request{Source: f.opened, At: Latest}).Plan(t.Context()); !errors.Is(err, ErrIncomplete) {
			t.Errorf("without %d objects: %v", len(lost), err)
		}
		putBack()
	}
}

// Whatever stretch of time the store loses, no restore to any time is short in silence.
func TestALostStretchIsNamedAtEveryTime(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 2))
	f := newFixture(t)
	first := f.round()
	early := f.backupObjects()
	states := f.history(4*ledgerLength, random)
	objects := f.backupObjects()[len(early):]
	for range 12 {
		from := random.IntN(len(objects))
		to := min(from+1+random.IntN(2*ledgerLength), len(objects)-1) // without any round there is no point
		putBack := f.lose(objects[from:to]...)
		for at, want := range states {
			if (at-first)/Period.Milliseconds()%13 != int64(from%13) {
				continue
			}
			if got, plan := f.restore(at); !reflect.DeepEqual(got, want) && len(plan.Losses) == 0 {
				t.Fatalf("objects %d to %d are lost: the restore to %d has %d of %d records, and names no loss",
					from, to, at, len(got), len(want))
			}
		}
		putBack()
	}
	f.check(Latest, f.all())
}

func TestTheAuditFindsEveryLossAndTheBackupMends(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 3))
	for trial := range 6 {
		f := newFixture(t)
		f.audit()
		f.history(4*ledgerLength, random)
		if a := f.audit(); a.Lost > 0 || f.confirmed() == 0 {
			t.Fatalf("a whole backup: %+v, confirmed %d", a, f.confirmed())
		}
		objects := f.backupObjects()
		from := random.IntN(len(objects))
		lost := objects[from:min(from+1+random.IntN(3)*30, len(objects))]
		if trial == 0 {
			lost = objects
		}
		f.lose(lost...)
		if trial%2 == 1 {
			f.restart() // the audit needs only the objects and the lease
		}
		if a := f.audit(); a.Lost == 0 || a.Lost > len(lost) || f.confirmed() != 0 {
			t.Errorf("%d objects from %d on are lost: %+v, confirmed %d", len(lost), from, a, f.confirmed())
		}
		f.Fill(1)
		f.round()
		f.round()
		if f.check(f.confirmed(), f.all()); f.confirmed() != f.now.Add(-Period).UnixMilli() {
			t.Errorf("confirmed %d at %d", f.confirmed(), f.now.UnixMilli())
		}
	}
}

func TestTheAuditReadsFewObjects(t *testing.T) {
	f := newFixture(t)
	for range 4 * ledgerLength {
		f.Fill(1)
		f.round()
	}
	f.restart()
	for _, most := range []int64{8, 1} { // the links between the lists; then only the lease
		before := f.opened.Counts().Gets
		if f.audit(); f.opened.Counts().Gets-before > most {
			t.Errorf("%d requests, want at most %d", f.opened.Counts().Gets-before, most)
		}
	}
}

func TestTheAuditTakesOlderHoursInTurn(t *testing.T) {
	f := newFixture(t)
	for range 4 {
		f.Fill(1)
		f.round()
		f.now = f.now.Add(time.Hour)
	}
	f.audit()
	f.lose(f.objects(kindEntries)[1])
	for range 3 {
		f.audit()
	}
	if a := f.audit(); a.Lost != 1 {
		t.Errorf("%+v", a)
	}
}

func TestNothingIsConfirmedWithoutAnAudit(t *testing.T) {
	f := newFixture(t)
	f.history(3, rand.New(rand.NewPCG(1, 1)))
	if f.confirmed() != 0 {
		t.Error("confirmed")
	}
}

func TestAFailedUploadOfASnapshotIsNoLoss(t *testing.T) {
	for _, confirmed := range []bool{false, true} {
		f := newFixture(t)
		f.Fill(2)
		f.writer.Suspect(f.round())
		if !confirmed {
			f.failPuts(storetest.Fault{After: errStore})
		}
		f.writer.snapshots(t.Context(), f.now.Add(Period), f.writer.follow())
		f.Store.Intercept(nil)
		f.Store.Damage(f.objects(kindSnapshots)[1], -1)
		for range 2 {
			f.now = f.now.Add(Period)
			_ = f.writer.round(t.Context(), f.now, f.writer.follow()) // it reports the snapshot's failure
		}
		if got, plan := f.restore(Latest); len(got) != 2 || (len(plan.Losses) > 0) != confirmed {
			t.Errorf("confirmed %v: %d records, losses %v", confirmed, len(got), plan.Losses)
		}
	}
}

func TestADamagedSnapshotThatWasReplacedNeedsNoObjects(t *testing.T) {
	f := newFixture(t)
	f.audit()
	for range 3 {
		f.Fill(1)
		f.round()
	}
	f.Store.Damage(f.objects(kindSnapshots)[0], -1)
	f.lose(f.objects(kindEntries)[1])
	if a := f.audit(); a.Lost != 1 {
		t.Fatalf("%+v", a)
	}
	f.round()
	f.round()
	if got, plan := f.restore(f.confirmed()); len(got) != 3 || len(plan.Losses) > 0 {
		t.Errorf("%d records, losses %v", len(got), plan.Losses)
	}
}

func TestAFailedLastRoundIsAnError(t *testing.T) {
	f := newFixture(t)
	f.round()
	f.round()
	f.Fill(1)
	f.failPuts(storetest.Fault{Before: errStore})
	if err := f.writer.Finish(t.Context()); !errors.Is(err, errStore) {
		t.Errorf("Finish: %v", err)
	}
}

func TestAPromotionNeverMixesHistories(t *testing.T) {
	f := newFixture(t)
	f.now = time.Now().Add(-2 * time.Duration(retention))
	f.Fill(3)
	abandoned, want := f.round(), f.all()
	f.round()
	other := newFixture(t) // the copy, with other records at the same indexes
	other.Store, other.opened, other.now = f.Store, f.opened, f.now
	var err error
	other.claim, err = f.claim.Promote(t.Context(), f.opened,
		lease.Promotion{Timeline: 2, ID: "x", Began: f.now.UnixMilli() + 1})
	f.Must(err)
	if _, err := Open(t.Context(), f.opened, Latest); !errors.Is(err, ErrNoBackup) || !strings.Contains(err.Error(), "--at") {
		t.Errorf("before the first round of the new timeline: %v", err)
	}
	other.newWriter()
	other.Produce(archivetest.NoProducer, 1, "other")
	for _, wait := range []time.Duration{0, time.Duration(retention) - time.Minute, 2 * time.Minute} {
		f.check(abandoned, want)
		other.now = other.now.Add(wait)
		other.Configure("retention.ms=-1")
		other.round()
		other.round()
		f.Must(retention.Expire(t.Context(), f.Store, other.writer.Timeline, nil))
		other.check(Latest, other.all())
	}
	if left := f.backupObjects(); len(left) > 0 {
		t.Errorf("after the retention the abandoned timeline has %q", left)
	}
}
