package backup

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/wire"
	"balsa/server/archive/archivetest"
	"balsa/server/archive/lease"
	"balsa/server/platform/store/storetest"
)

var errStore = errors.New("the store fails")

func TestEachRoundIsAPointButTheLast(t *testing.T) {
	f := newFixture(t)
	// Even an idle node writes once in each vouchInterval. The test begins with an interval, and ends
	// before it is this node's turn.
	f.now = f.now.Truncate(vouchInterval).Add(vouchInterval)
	f.audit()
	states := map[int64][]archivetest.Record{}
	var beforeLast []archivetest.Record
	for range 5 {
		beforeLast = f.all()
		f.Fill(3)
		states[f.round()] = f.all()
	}
	f.check(Latest, beforeLast)
	f.round()
	for at, want := range states {
		f.check(at, want)
		f.check(at+Period.Milliseconds()-1, want)
	}
	objects := f.Store.Names()
	for range 3 {
		f.round()
	}
	if after := f.Store.Names(); !slices.Equal(after, objects) {
		t.Errorf("an idle node has changed the store from %q to %q", objects, after)
	}
	if point, waiting := f.confirmed(), f.writer.Waiting(); point != f.now.Add(-Period).UnixMilli() || waiting != 0 {
		t.Errorf("confirmed %v, %d waiting", point, waiting)
	}
}

func TestTheBackupKnowsWhichTopicsWereTiered(t *testing.T) {
	f := newFixture(t)
	before := f.round()
	f.Configure("remote.storage.enable=true")
	f.round()
	f.round()
	for at, want := range map[int64]int{before: 0, Latest: 1} {
		if _, plan := f.restore(at); len(plan.Tiered) != want {
			t.Errorf("at %d these topics were tiered: %v", at, plan.Tiered)
		}
	}
}

func TestAStoppingNodeLosesNothing(t *testing.T) {
	f := newFixture(t)
	f.round()
	f.Fill(3)
	f.Must(f.writer.Finish(t.Context()))
	f.check(Latest, f.all())
}

func TestTheBackupCatchesUp(t *testing.T) {
	for name, fault := range map[string]storetest.Fault{
		"refused":            {Before: errStore},
		"answer lost":        {After: errStore},
		"confirmed, absent":  {Drop: true},
		"confirmed, damaged": {Change: func(b []byte) []byte { b[len(b)-1]++; return b }},
		"a part stays":       {Change: func(b []byte) []byte { return b[:len(b)-3] }, After: errStore},
	} {
		for _, healthy := range []int{0, 2} { // rounds before the fault
			f := newFixture(t)
			f.audit()
			for range healthy {
				f.Fill(2)
				f.round()
			}
			before := f.now.UnixMilli()
			f.failPuts(fault)
			for range 2 {
				f.Fill(2)
				f.round()
			}
			if current := f.confirmed(); current > before || len(f.Health.Problems()) != 1 {
				t.Errorf("%s: current %v, problems %v", name, current, f.Health.Problems())
			}
			f.Store.Intercept(nil)
			f.round()
			f.round()
			if f.check(Latest, f.all()); len(f.Health.Problems()) > 0 {
				t.Errorf("%s: problems %v", name, f.Health.Problems())
			}
		}
	}
}

func TestANewLeaderGoesOnAtTheMark(t *testing.T) {
	f := newFixture(t)
	f.Produce(archivetest.NoProducer, 1, strings.Repeat("x", 2*markBytes))
	for range 3 {
		f.Fill(2)
		f.round()
	}
	f.restart()
	f.now = f.now.Add(-time.Minute) // its clock is behind
	f.Fill(2)
	for range 4 {
		f.round()
	}
	if f.check(Latest, f.all()); len(f.objects(kindSnapshots)) != 1 {
		t.Errorf("snapshots: %q", f.objects(kindSnapshots))
	}
}

func TestDeletedEntriesNeedASnapshot(t *testing.T) {
	f := newFixture(t, "internal.segment.bytes=1000")
	f.Fill(2)
	early, before := f.round(), f.all()
	f.Fill(30)
	_, err := f.Partition().DeleteRecords(t.Context(), 25)
	f.Must(err)
	if f.Trim(); f.Leader().Log.FirstOffset() > 0 {
		t.Error("the log has not kept the entries for the next round")
	}
	f.Leader().Group.KeepFrom(1, 0) // as after rounds that have failed
	f.Trim()
	f.round()
	f.round()
	f.check(Latest, f.all())
	f.check(early, before)
}

func TestALargeSnapshotIsWrittenBesideTheRounds(t *testing.T) {
	f := newFixture(t, "cleanup.policy=compact")
	for range 6 {
		f.Produce(archivetest.NoProducer, 1, strings.Repeat("x", 1_000_000))
	}
	if f.round(); len(f.objects(kindChunks)) != 1 {
		t.Fatalf("objects: %q", f.Store.Names())
	}
	f.Fill(2)
	f.round()
	f.round()
	f.check(Latest, f.all())
	f.Store.Lose(f.objects(kindChunks)[0])
	if got, plan := f.restore(Latest); len(got) != 2 || got[0].Offset != 6 || !errors.Is(plan.Incomplete(), ErrIncomplete) {
		t.Errorf("%d records, losses %v", len(got), plan.Losses)
	}
}

func TestExpiryKeepsTheRetention(t *testing.T) {
	f := newFixture(t)
	f.now = time.Now().Add(-3 * time.Duration(retention))
	states := map[int64][]archivetest.Record{}
	for f.now.Before(time.Now().Add(-2 * time.Hour)) {
		f.now = f.now.Add(time.Hour)
		f.Fill(1)
		states[f.round()] = f.all()
	}
	last := f.round()
	f.Must(retention.Expire(t.Context(), f.Store, f.writer.Timeline, nil))
	r, err := NewReader(t.Context(), f.opened, Latest)
	f.Must(err)
	if most := int((time.Duration(retention)+retention.snapshotAge())/time.Hour) + 3; len(r.hours) > most {
		t.Errorf("%d hours are left, want at most %d", len(r.hours), most)
	}
	for at, want := range states {
		if last-at <= time.Duration(retention).Milliseconds() {
			f.check(at, want)
		}
	}
}

func TestACopyWithAShorterRetentionExpiresNothingItInherited(t *testing.T) {
	f := newFixture(t)
	f.now = time.Now().Add(-time.Duration(retention))
	f.Fill(1)
	first, want := f.round(), f.all()
	for f.now.Before(time.Now().Add(-2 * time.Hour)) {
		f.now = f.now.Add(time.Hour)
		f.Fill(1)
		f.round()
	}
	freezes := lease.Freezes{{Until: time.Now().Add(72 * time.Hour).UnixMilli(), RetentionNanos: int64(retention)}}
	f.Must(Retention(time.Minute).Expire(t.Context(), f.Store, f.writer.Timeline, freezes))
	f.check(first, want)
}

func TestAnUnchangedRetentionIsNotWrittenAgain(t *testing.T) {
	f := newFixture(t)
	f.Must(retention.write(t.Context(), f.Store, 1))
	f.failPuts(storetest.Fault{Before: errors.New("too many versions")})
	f.Must(retention.write(t.Context(), f.Store, 1))
}

func TestExpiryKeepsTheLastBackupOfAPartition(t *testing.T) {
	f := newFixture(t)
	f.now = time.Now().Add(-5 * time.Duration(retention))
	f.Fill(3)
	f.round()
	f.depose(true) // the partition has no leader
	for f.now.Before(time.Now().Add(-time.Duration(retention))) {
		f.now = f.now.Add(time.Duration(retention) / 2)
		f.writer.round(t.Context(), f.now, f.writer.follow())
	}
	f.Must(retention.Expire(t.Context(), f.Store, f.writer.Timeline, nil))
	if got, plan := f.restore(Latest); len(got) != 3 || len(plan.Losses) != 1 || !strings.Contains(plan.Losses[0].Error(), "no leader") {
		t.Errorf("%d records, losses %v", len(got), plan.Losses)
	}
}

func TestAnIdlePartitionIsNotStale(t *testing.T) {
	f := newFixture(t)
	f.Fill(3)
	for range 3 * staleAge / Period {
		f.now = f.now.Add(Period)
		f.writer.snapshots(t.Context(), f.now, f.writer.follow())
		f.writer.round(t.Context(), f.now, f.writer.follow())
	}
	if f.check(Latest, f.all()); len(f.objects(kindEntries)) > int(3*staleAge/vouchInterval)+3 {
		t.Errorf("%d objects", len(f.objects(kindEntries)))
	}
	if stored, err := ReadRetention(t.Context(), f.Store); stored != retention || err != nil {
		t.Errorf("retention %v, %v", stored, err)
	}
}

func TestAClockThatWasAhead(t *testing.T) {
	f := newFixture(t)
	right := f.now
	f.now = right.Add(2 * time.Hour)
	f.Fill(3)
	f.round()
	f.round()
	f.restart()
	f.now = right
	for range 5 {
		f.Fill(3)
		f.round()
	}
	f.round()
	f.check(Latest, f.all())
	if ahead := time.UnixMilli(f.writer.last).Sub(f.now); ahead >= 2*time.Hour {
		t.Errorf("the backup's clock is still %v ahead", ahead)
	}
}

// The clock is ahead for the snapshots of a round, and right again for its entries.
func TestEntriesAreNotDatedBeforeTheirSnapshot(t *testing.T) {
	f := newFixture(t)
	f.round()
	f.Fill(3)
	f.writer.snapshots(t.Context(), f.now.Add(retention.snapshotAge()+time.Hour), f.writer.follow())
	for range 2 {
		f.Fill(3)
		f.round()
	}
	f.round()
	f.check(Latest, f.all())
}

func TestASnapshotStaysWithinItsRound(t *testing.T) {
	f := newFixture(t)
	f.Fill(2)
	cut := f.now.Add(Period)
	f.writer.snapshots(t.Context(), cut, f.writer.follow())
	f.Fill(1)
	want, chains := f.all(), f.writer.follow()
	f.Fill(4)
	f.writer.round(t.Context(), cut, chains)
	f.now = cut
	f.round()
	f.check(cut.UnixMilli(), want)
}

func TestADamagedLogFailsNoOtherObject(t *testing.T) {
	f := newFixture(t)
	f.round()
	f.Fill(1)
	f.DamageLog()
	f.round()
	for range 2 {
		f.round()
		if p := f.Health.Problems(); len(p) != 1 || p[0].Subject != "t-0" || !strings.Contains(p[0].Cause, "disk") {
			t.Errorf("problems %+v", p)
		}
	}
	f.DamageLog() // the same byte, so it is mended
	f.writer.chains[f.Leader().ID].retryAt = time.Time{}
	f.round()
	f.round()
	f.check(Latest, f.all())
}

func TestABrokenReadGoesOn(t *testing.T) {
	s, want := storetest.New(), storetest.Bytes(10_000, 1)
	if err := s.Put(t.Context(), "a", bytes.NewReader(want), int64(len(want))); err != nil {
		t.Fatal(err)
	}
	faults := []storetest.Fault{{After: errStore}, {Before: errStore}, {After: errStore}, {}}
	s.Intercept(func(storetest.Op, string) (next storetest.Fault) {
		next, faults = faults[0], faults[1:]
		return next
	})
	body, _, err := retrying{s}.Get(t.Context(), "a", 100, 9000)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(body); errors.Join(err, body.Close()) != nil || !bytes.Equal(got, want[100:9100]) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
}

func FuzzTables(f *testing.F) {
	n := newName(1, 1, 0, kindChunks)
	f.Add(wire.Append(nil, &entriesTable{before: []name{n}, sections: []section{{}}}))
	f.Add(wire.Append(nil, &snapshotsTable{[]Snapshot{{State: []byte{1}, extents: []extent{{name: n}}}}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, table := range []wire.Message{new(entriesTable), new(snapshotsTable), new(metadataTable), new(tieredTable), new(Report)} {
			if wire.Decode(b, table) != nil {
				continue
			}
			if err := wire.Decode(wire.Append(nil, table), table); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestARoundIsPacedButNotLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.round()
		for range 64 {
			f.Produce(archivetest.NoProducer, 1, strings.Repeat("x", 500_000))
		}
		began := time.Now()
		f.round()
		if took := time.Since(began); took < paceTime || took > 3*paceTime {
			t.Errorf("the round took %v, want about %v", took, 2*paceTime)
		}
	})
}
