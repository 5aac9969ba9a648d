package txn

import (
	"testing"

	"balsa/internal/archive/verdict"
)

func TestOutcomes(t *testing.T) {
	added, other := Partition{Partition: 1}, Partition{Partition: 2}
	for _, c := range []struct {
		status  Status
		version int8
		in      Partition
		epoch   int16 // in the partition; the coordinator has 5
		want    verdict.Outcome
	}{
		{Ongoing, 2, added, 5, verdict.Pending},
		{Ongoing, 2, other, 5, verdict.Abort},
		{Ongoing, 2, added, 4, verdict.Abort},
		{Ongoing, 2, added, 6, verdict.Abort},
		{PrepareCommit, 2, added, 4, verdict.Pending},
		{PrepareCommit, 2, added, 5, verdict.Abort}, // the next transaction
		{PrepareCommit, 1, added, 5, verdict.Pending},
		{PrepareAbort, 2, added, 4, verdict.Abort},
		{CompleteCommit, 2, added, 4, verdict.Commit},
		{CompleteCommit, 2, added, 5, verdict.Abort},
		{CompleteCommit, 1, added, 5, verdict.Abort},
		{CompleteAbort, 2, added, 4, verdict.Abort},
	} {
		s := NewState()
		transactionChanged{"a", Transaction{Status: c.status, ProducerID: 7, Epoch: 5, Version: c.version}}.apply(s)
		partitionsAdded{id: "a", partitions: []Partition{added}}.apply(s)
		if outcome := s.Outcomes(); outcome(c.in, 7, c.epoch) != c.want || outcome(c.in, 8, c.epoch) != verdict.Abort {
			t.Errorf("%+v: %d", c, outcome(c.in, 7, c.epoch))
		}
	}
}
