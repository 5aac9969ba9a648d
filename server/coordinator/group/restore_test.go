package group

import (
	"testing"

	"balsa/log/batch"
	"balsa/server/coordinator/verdict"
)

func TestReconcileWithARestore(t *testing.T) {
	s := NewState()
	commit := func(partition int32, offset int64, epoch int32) offsetCommitted {
		return offsetCommitted{group: "g", topic: "t", partition: partition, offset: Offset{Offset: offset, LeaderEpoch: epoch}}
	}
	commit(0, 100, 3).apply(s)
	commit(1, 101, 3).apply(s)
	commit(2, 50, 4).apply(s)
	outcomes := []verdict.Outcome{verdict.Abort, verdict.Commit, verdict.Pending}
	for id := range outcomes {
		offsetPending{producerID: int64(id), offsetCommitted: commit(int32(10+id), 200, 3)}.apply(s)
	}
	s.Reconcile(func(id int64, _ int16) verdict.Outcome { return outcomes[id] }, func([16]byte, int32) (batch.Offset, batch.Epoch) { return 100, 3 })
	g := s.groups["g"]
	if g.unstable("t", 10) || g.unstable("t", 11) || !g.unstable("t", 12) || len(s.producers) != 1 {
		t.Errorf("pending %v, producers %v", g.pending, s.producers)
	}
	transactionEnded{producerID: 2, commit: true}.apply(s)
	want := map[int32]Offset{
		0: {Offset: 100, LeaderEpoch: 3}, 1: {Offset: 100, LeaderEpoch: -1}, 2: {Offset: 50, LeaderEpoch: -1},
		11: {Offset: 100, LeaderEpoch: -1}, 12: {Offset: 100, LeaderEpoch: -1},
	}
	for _, partition := range []int32{0, 1, 2, 10, 11, 12} {
		if got, _ := g.offset("t", partition); got != want[partition] {
			t.Errorf("partition %d: %+v", partition, got)
		}
	}
}
