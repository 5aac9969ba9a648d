package backup

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/platform/store/storetest"
)

// settle writes rounds until all chains rest.
func (f *fixture) settle() {
	f.T.Helper()
	for range 12 {
		time.Sleep(Period)
		f.round()
	}
	if len(f.writer.awake) > 0 {
		f.T.Fatalf("%d chains do not rest", len(f.writer.awake))
	}
}

func newIdleFixture(t *testing.T, partitions int, configs ...string) *fixture {
	f := newFixture(t, configs...)
	f.AddIdle(metadata.TopicID{8}, partitions)
	f.audit()
	f.settle()
	return f
}

func TestARoundVisitsNoIdlePartition(t *testing.T) {
	var visits []int64
	for _, partitions := range []int{3, 30} {
		synctest.Test(t, func(t *testing.T) {
			f := newIdleFixture(t, partitions)
			var confirmer Confirmer
			lists := f.writer.Report().Lists
			f.visits.Store(0)
			for range 10 {
				f.Fill(1)
				f.change()
				r := f.writer.Report()
				point, _ := confirmer.Confirm([]*Report{r})
				if point != f.now.Add(-Period).UnixMilli() || r.Lists != lists || len(r.Groups) != partitions+1 {
					t.Fatalf("the point is %d, and the report %+v", point, r)
				}
			}
			visits = append(visits, f.visits.Load())
		})
	}
	if visits[0] != visits[1] {
		t.Errorf("%d visits beside 3 and 30 idle partitions", visits)
	}
}

func TestANewPartitionCostsNoListOfTheOthers(t *testing.T) {
	var written []int64
	for _, partitions := range []int{3, 60} {
		synctest.Test(t, func(t *testing.T) {
			f := newIdleFixture(t, partitions)
			f.writer.Metadata = func(context.Context, bool) *metadata.Image { return nil }
			m := f.metered()
			f.Store.Intercept(func(op storetest.Op, name string) (none storetest.Fault) {
				if op == storetest.List {
					t.Errorf("the round lists %s", name)
				}
				return none
			})
			f.AddIdle(metadata.TopicID{9}, 1)
			f.settle()
			written = append(written, m.written.Load())
		})
	}
	if written[1] > written[0]*11/10 {
		t.Errorf("%d bytes beside 3 and 60 partitions", written)
	}
}

func TestARestingChainMissesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newIdleFixture(t, 1, "internal.segment.bytes=1000")
		time.Sleep(2 * keepEntries)
		f.Fill(30)
		_, err := f.Partition().DeleteRecords(t.Context(), 25)
		f.Must(err)
		if f.Trim(); f.Leader().Log.FirstOffset() > 0 {
			t.Error("the log has deleted entries that the backup lacks")
		}
		f.settle()
		for reason, wake := range map[string]func(){
			"a loss":  func() { f.writer.Suspect(f.writer.last) },
			"its age": func() { f.now = f.now.Add(retention.snapshotAge()) },
		} {
			before := len(f.objects(kindSnapshots))
			wake()
			if f.settle(); len(f.objects(kindSnapshots)) == before {
				t.Errorf("no new snapshot after %s", reason)
			}
		}
		f.audit()
		f.settle()
		point := f.confirmed()
		f.depose(true)
		f.round()
		if f.round(); point == 0 || len(f.writer.Report().Groups) != 1 {
			t.Errorf("the point was %d, and a deposed leader reports %+v", point, f.writer.Report())
		}
	})
}

func TestTheConfirmerAgreesWithConfirm(t *testing.T) {
	id := raft.GroupID{Topic: [16]byte{1}}
	controller := Report{Lists: 1, MetadataSince: 1, Topics: []TopicProof{{id.Topic, 1, 1}}}
	leader := Report{Lists: 2, Groups: []GroupProof{{id, 2}}}
	var c Confirmer
	for _, rounds := range [][2][]int64{
		{{1}, {1}},
		{{1, 2}, {1}},
		{{1, 2}, {1, 2}},
		{{1, 2, 3}, {1, 2}},
		{{2, 3, 4, 5}, {2}},
		{{5, 6}, nil},
		{{6, 7}, {7}},
	} {
		a, b := controller, leader
		if a.Rounds, b.Rounds = rounds[0], rounds[1]; b.Rounds == nil {
			b = Report{}
		}
		got, lacking := c.Confirm([]*Report{&a, &b})
		if want, all := Confirm([]*Report{&a, &b}); got != want || len(lacking) != len(all) {
			t.Errorf("rounds %v: %d and %v, want %d and %v", rounds, got, lacking, want, all)
		}
	}
	controller.Rounds, leader.Rounds, leader.Groups = []int64{8}, []int64{8}, nil
	if point, _ := c.Confirm([]*Report{&controller, &leader}); point != 8 {
		t.Error("the Confirmer has looked at lists that it knows")
	}
}

func TestAVouchRefersToTheLastList(t *testing.T) {
	var written []int64
	for _, partitions := range []int{3, 60} {
		synctest.Test(t, func(t *testing.T) {
			f := newIdleFixture(t, partitions)
			idle := func() (losses []error) {
				for range 4 {
					f.now = f.now.Add(vouchInterval)
					f.round()
				}
				_, plan := f.restore(Latest)
				return plan.Losses
			}
			idle()
			m := f.metered()
			losses := idle()
			written = append(written, m.written.Load())
			f.now = f.now.Add(retention.snapshotAge()) // a restore then begins after the list
			if losses = append(losses, idle()...); len(losses) > 0 {
				t.Errorf("idle partitions have lost %v", losses)
			}
			if f.depose(true); len(idle()) != 1 {
				t.Errorf("one partition has no leader, and the restore finds %v", idle())
			}
		})
	}
	if written[1] > written[0]*11/10 {
		t.Errorf("%d bytes for 3 and 60 idle partitions", written)
	}
}
