package backup

import (
	"context"
	"reflect"
	"testing"
	"time"

	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/archive/archivetest"
	"balsa/server/archive/object"
	"balsa/server/metadata"
)

func TestConfirm(t *testing.T) {
	a, b := raft.GroupID{Topic: metadata.TopicID{1}}, raft.GroupID{Topic: metadata.TopicID{1}, Partition: 1}
	for name, test := range map[string]struct {
		change  func(controller, other *Report)
		point   int64
		lacking int
	}{
		"all are whole":      {func(_, _ *Report) {}, 30, 0},
		"a node is slower":   {func(_, o *Report) { o.Rounds = []int64{10} }, 10, 0},
		"no common round":    {func(_, o *Report) { o.Rounds = []int64{15, 25} }, 0, 0},
		"a node is down":     {func(_, o *Report) { *o = Report{} }, 0, 1},
		"there is no audit":  {func(c, _ *Report) { c.MetadataSince = 0 }, 0, 0},
		"whole at two times": {func(c, o *Report) { c.Groups[0].Since, o.Rounds = 30, []int64{10, 20} }, 0, 0},
		"a new topic": {func(c, _ *Report) {
			c.Topics = append(c.Topics, TopicProof{ID: metadata.TopicID{2}, Partitions: 1, Since: 30})
		}, 20, 1},
	} {
		controller := &Report{
			Rounds: []int64{10, 20, 30}, Groups: []GroupProof{{a, 10}},
			MetadataSince: 10, Topics: []TopicProof{{ID: a.Topic, Partitions: 2, Since: 10}},
		}
		other, sent := &Report{Rounds: []int64{10, 20, 30}, Groups: []GroupProof{{b, 10}}}, new(Report)
		test.change(controller, other)
		if err := wire.Decode(wire.Append(nil, controller), sent); err != nil || !reflect.DeepEqual(sent, controller) {
			t.Errorf("%s: sent %+v, %v", name, sent, err)
		}
		if point, lacking := Confirm([]*Report{other, controller}); point != test.point || len(lacking) != test.lacking {
			t.Errorf("%s: point %d, lacking %v", name, point, lacking)
		}
	}
}

func TestAConfirmedPointRestoresAtOnce(t *testing.T) {
	f := newFixture(t)
	f.audit()
	states := map[int64][]archivetest.Record{}
	for round := range 6 {
		f.Fill(round % 3)
		if states[f.round()] = f.all(); round > 0 {
			f.check(f.confirmed(), states[f.confirmed()])
		}
	}
}

// The controller confirms its leadership before it stores the metadata, which may change meanwhile.
func TestTheProofCoversATopicThatIsCreatedDuringTheRound(t *testing.T) {
	f := newFixture(t)
	f.audit()
	image := metadata.NewImage()
	image.Version = f.Image.Version - 1
	f.writer.Metadata = func(_ context.Context, confirm bool) *metadata.Image {
		if confirm {
			image = f.Image
		}
		return f.observed(image)
	}
	f.depose(true)
	f.round()
	f.depose(false)
	whole := f.round()
	if point := f.confirmed(); point != 0 {
		_, plan := f.restore(point)
		t.Errorf("a round without the new partition is confirmed; its restore says: %v", plan.Incomplete())
	}
	if f.round(); f.confirmed() != whole {
		t.Errorf("confirmed %d, want %d", f.confirmed(), whole)
	}
}

func TestThePointStopsWithoutProof(t *testing.T) {
	for name, fault := range map[string]func(*fixture){
		"the partition has no leader": func(f *fixture) { f.depose(true) },
		"a segment is lost":           func(f *fixture) { f.writer.LacksSegments = func(raft.GroupID) bool { return true } },
		"a clock was ahead":           func(f *fixture) { f.writer.last += time.Minute.Milliseconds() },
		"its log is damaged":          func(f *fixture) { f.Fill(1); f.DamageLog() },
	} {
		f := newFixture(t)
		f.audit()
		f.round()
		whole := f.round()
		fault(f)
		for range 3 {
			f.round()
		}
		if f.confirmed() > whole || f.writer.Report().LacksSegments != (name == "a segment is lost") {
			t.Errorf("%s: confirmed %d, want at most %d", name, f.confirmed(), whole)
		}
	}
}

// The second round with the same cut is whole, but its objects have a later time.
func TestAClockThatIsSetBackProvesNoEarlierRound(t *testing.T) {
	f := newFixture(t)
	f.audit()
	f.round()
	f.round()
	f.depose(true)
	f.round()
	f.Fill(1)
	lacking := f.round()
	f.depose(false)
	f.now = f.now.Add(-Period)
	for range 4 {
		f.round()
	}
	if f.confirmed() <= lacking {
		t.Error("the point stands still")
	}
	report := *f.writer.Report()
	report.Rounds = []int64{lacking} // the last one that another node has
	if point, _ := Confirm([]*Report{&report}); point != 0 {
		t.Error("a round without the partition is confirmed")
	}
}

func TestANewLeaderIsNotLateWithoutANewEntry(t *testing.T) {
	f := newFixture(t)
	f.Fill(2)
	f.round()
	f.restart() // after the snapshots of the next round
	f.Must(f.Leader().Group.Barrier(t.Context()))
	f.now = f.now.Add(Period)
	f.Must(f.writer.round(t.Context(), f.now, f.writer.follow()))
	point := f.writer.last
	f.round()
	f.checkLate(point, 0, 0)
}

func TestTheSnapshotOfADeposedLeaderIsNotTaken(t *testing.T) {
	f := newFixture(t)
	f.Fill(1)
	stale, err := f.writer.follow()[0].capture(t.Context())
	f.Must(err)
	stale.run.Release()
	f.restart()
	f.Fill(2)
	late := newName(f.round()+Period.Milliseconds(), 2, 0, kindSnapshots)
	table := &snapshotsTable{[]Snapshot{stale.Snapshot}}
	f.Must(object.Put(t.Context(), f.Store, f.writer.Timeline.path(late), withTable(table, nil)))
	f.round()
	f.Fill(1)
	f.round()
	f.round()
	f.check(Latest, f.all())
}

func TestTheBackupShowsACopyWithoutALease(t *testing.T) {
	f := newFixture(t)
	f.round()
	f.Fill(2)
	last := f.round()
	past := newFixture(t)
	past.Fill(1)
	for node, want := range map[*fixture]bool{f: false, past: true} {
		got, err := Ahead(
			t.Context(), f.Store, f.writer.Timeline, func() *metadata.Image { return node.Image },
			node.Manager().Leaders(),
		)
		if f.Must(err); (got != "") != want {
			t.Errorf("Ahead: %q, want a sign: %v", got, want)
		}
	}
	for after, want := range map[int64]bool{last: false, last - 1: true} {
		got, err := WrittenAfter(t.Context(), f.Store, f.writer.Timeline, 1, after)
		if f.Must(err); (got != "") != want {
			t.Errorf("WrittenAfter: %q, want a sign: %v", got, want)
		}
	}
}
