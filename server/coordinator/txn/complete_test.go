package txn

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

// nextWaits returns a harness that holds the last write of a transaction, for which the next one waits.
func nextWaits(t *testing.T, version int16, partitions ...Partition) (*harness, *addOutcome) {
	t.Helper()
	h, p := begun(t)
	if next, _ := h.end(version, "tx", p, true); version >= endEpochBump {
		p = next
	}
	add := h.startAdd("tx", p, partitions...)
	h.hold = true
	h.complete()
	if add.answered {
		t.Fatal("answered before the write")
	}
	return h, add
}

func TestOneWriteEndsATransactionAndBeginsTheNext(t *testing.T) {
	for _, version := range []int16{endEpochBump - 1, endEpochBump} {
		h, add := nextWaits(t, version, topic("next", 0))
		h.commitOne()
		stored := h.state.transactions["tx"]
		if !add.answered || add.err != nil || len(h.held) > 0 || stored.Status != Ongoing ||
			!slices.Equal(stored.sortedPartitions(), []Partition{topic("next", 0)}) {
			t.Errorf("version %d: %+v, %d more writes, %+v", version, add, len(h.held), stored)
		}
		if !h.leader.active["tx"].deadline.Armed() {
			t.Errorf("version %d: the next transaction has no timeout", version)
		}
	}
}

func TestRefusedWriteBeginsNoTransaction(t *testing.T) {
	h, add := nextWaits(t, endEpochBump, topic("next", 0))
	h.refuseOne()
	if add.err != kerr.NotCoordinator {
		t.Errorf("%+v", add)
	}
	h.hold = false
	h.advance(retryPause)
	if status := h.state.transactions["tx"].Status; status != CompleteCommit {
		t.Errorf("the transaction is %v", status)
	}
}

func TestLargeNextTransactionIsAdmittedAlone(t *testing.T) {
	for _, n := range []int32{freePartitions, freePartitions + 1} {
		var partitions []Partition
		for i := range n {
			partitions = append(partitions, topic("next", i))
		}
		h, add := nextWaits(t, endEpochBump, partitions...)
		if h.commitOne(); add.answered != (n == freePartitions) {
			t.Errorf("%d partitions, after one write: %+v", n, add)
		}
	}
}
