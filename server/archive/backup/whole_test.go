package backup

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"balsa/server/archive/archivetest"
	"balsa/server/archive/object"
	"balsa/server/partition/catalog"
)

// lastWhole returns the result of LastWhole for the latest point, which must have a loss.
func (f *fixture) lastWhole() int64 {
	f.T.Helper()
	_, plan := f.restore(Latest)
	whole, err := plan.LastWhole(f.T.Context())
	if f.Must(err); len(plan.Losses) == 0 {
		f.T.Fatal("the plan has no loss")
	}
	if said := plan.Refusal(f.T.Context()).Error(); strings.HasSuffix(said, "--at "+FormatTime(whole)) != (whole > 0) {
		f.T.Errorf("the last whole point is %s, and the error is: %s", FormatTime(whole), said)
	}
	return whole
}

// The folder of the backup is copied some rounds before the lease.
func TestACopyWithALaterLeaseIsWholeWhereItsRoundsEnd(t *testing.T) {
	f := newFixture(t)
	f.history(3, rand.New(rand.NewPCG(1, 1)))
	var times []int64
	var states [][]archivetest.Record
	var stored []int
	for range 2*ledgerLength + 40 { // the copy may be older than staleAge
		f.Fill(1)
		times, states = append(times, f.round()), append(states, f.all())
		stored = append(stored, len(f.backupObjects()))
	}
	objects := f.backupObjects()
	for last := 1; last < len(times)-2; last += 3 {
		putBack := f.lose(objects[stored[last]:]...)
		// Only a later round or the lease says that the last round of the copy has all its objects.
		if k := slices.Index(times, f.lastWhole()); k != last && k != last-1 {
			t.Errorf("the copy ends with round %d, and is whole at round %d", last, k)
		} else {
			f.check(times[k], states[k])
		}
		putBack()
	}
}

// The folder of the segments is copied before that of the backup.
func TestACopyWithEarlierSegmentsIsWholeBeforeTheSnapshotThatNamesThem(t *testing.T) {
	f := newFixture(t)
	f.Fill(3)
	f.round()
	f.Fill(3)
	before, want := f.round(), f.all()
	l := f.Leader()
	run, err := object.Collect(l.Log, 1, l.Log.LastIndex(), object.MaxBytes)
	f.Must(err)
	upload := object.Upload{Folder: l.Folder(), Object: catalog.Object{Epoch: l.Epoch}, Run: run}
	segment, epochs, err := upload.Put(t.Context(), f.Store)
	run.Release()
	f.Must(err)
	f.Must(l.Change(t.Context(), catalog.Add(segment, epochs)))
	for range 3 { // each of these snapshots names the segment
		f.now = f.now.Add(time.Duration(retention))
		f.Fill(1)
		f.round()
	}
	f.round()
	name := l.Folder().Path(segment.Object)
	for _, harm := range []func(){func() { f.Store.Damage(name, 10) }, func() { f.lose(name) }} {
		if harm(); f.lastWhole() != before {
			t.Errorf("the last whole point is %d, want %d", f.lastWhole(), before)
		}
	}
	f.check(before, want)
}

func TestABackupWithoutItsFirstSnapshotWasNeverWhole(t *testing.T) {
	f := newFixture(t)
	f.Fill(1)
	f.history(10, rand.New(rand.NewPCG(1, 1)))
	if f.lose(f.objects(kindSnapshots)...); f.lastWhole() != 0 {
		t.Errorf("it is whole at %d", f.lastWhole())
	}
}
