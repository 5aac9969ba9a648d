package txn

import (
	"testing"

	"balsa/server/coordinator/verdict"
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

func TestAbortOngoing(t *testing.T) {
	added := Partition{Partition: 1}
	for _, c := range []struct {
		status, want Status
		version      int8
		epoch, bump  int16
	}{
		{Ongoing, PrepareAbort, 2, 5, 1},
		{Ongoing, PrepareAbort, 0, 5, 1},
		{Ongoing, PrepareAbort, 2, lastEpoch, 1},
		{PrepareCommit, PrepareCommit, 2, 5, 0},
		{CompleteCommit, CompleteCommit, 2, 5, 0},
	} {
		s := NewState()
		transactionChanged{"a", Transaction{Status: c.status, ProducerID: 7, NextProducerID: noID, Epoch: c.epoch, Version: c.version}}.apply(s)
		partitionsAdded{id: "a", partitions: []Partition{added}}.apply(s)
		s.AbortOngoing()
		if got := s.transactions["a"]; got.Status != c.want || got.Epoch != c.epoch+c.bump || s.Outcomes()(added, 7, c.epoch) != verdict.Abort {
			t.Errorf("%+v: %+v", c, got.Transaction)
		}
	}
}

// The backup of a partition may end later than that of the coordinator, within the next transaction.
func TestTransactionAfterTheAbortedOneIsAborted(t *testing.T) {
	s, added := NewState(), Partition{Partition: 1}
	ongoing := Transaction{Status: Ongoing, ProducerID: 7, NextProducerID: noID, Epoch: 1, Version: 2}
	transactionChanged{"a", ongoing}.apply(s)
	partitionsAdded{id: "a", partitions: []Partition{added}}.apply(s)
	s.AbortOngoing()
	if got := s.Outcomes()(added, 7, 2); got != verdict.Abort {
		t.Errorf("the outcome is %d, so the transaction would stay open", got)
	}
}
