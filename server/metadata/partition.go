package metadata

import (
	"errors"
	"fmt"
	"slices"

	"balsa/raft"
)

// Partition is the placement of one partition. It does not include the leader, which Raft elects;
// see leadership.Table.
//
// During a reassignment, Replicas are the brokers of the new assignment, followed by the replicas
// in Removing. Kafka cancels a reassignment at once. Here, new replicas may already be members of
// the Raft group, so canceling starts a reassignment back to the original replicas. For example:
//
//	                        Replicas    Adding  Removing
//	at the beginning        1, 2, 3
//	reassigned to 2, 3, 4   2, 3, 4, 1  4       1
//	canceled                2, 3, 1, 4  4       4
//	completed               2, 3, 1
type Partition struct {
	Replicas []raft.NodeID // the first is the preferred leader
	// Adding are the replicas that joined since the last completed reassignment, even if they are
	// in Removing as well. They start empty, get all data from the partition's leader, and never
	// found the partition's Raft group themselves.
	Adding []raft.NodeID
	// Removing are the replicas that the reassignment removes.
	Removing []raft.NodeID
	// Epoch is Kafka's partition epoch: the number of changes since the partition was created. A
	// report that a reassignment is complete must have the current epoch.
	Epoch int32
}

// Reassigning reports whether a reassignment is in progress.
func (p Partition) Reassigning() bool { return len(p.Adding) > 0 || len(p.Removing) > 0 }

// Target returns the replicas after the current reassignment, or the current ones if there is none.
// The caller must not change them.
func (p Partition) Target() []raft.NodeID { return without(p.Replicas, p.Removing) }

// Original returns the replicas that the partition has if its reassignment is canceled. As in
// Kafka, their order may differ from the one before the reassignment. The caller must not change
// them.
func (p Partition) Original() []raft.NodeID { return without(p.Replicas, p.Adding) }

func without(ids, leave []raft.NodeID) []raft.NodeID {
	if len(leave) == 0 {
		return ids
	}
	kept := make([]raft.NodeID, 0, len(ids))
	for _, id := range ids {
		if !slices.Contains(leave, id) {
			kept = append(kept, id)
		}
	}
	return kept
}

// check returns an error if a partition that was read from a disk or a peer is invalid.
func (p Partition) check() error {
	seen := make(map[raft.NodeID]bool, len(p.Replicas))
	for _, id := range p.Replicas {
		if seen[id] {
			return fmt.Errorf("broker %d twice among the replicas", id)
		}
		seen[id] = true
	}
	for _, list := range [][]raft.NodeID{p.Adding, p.Removing} {
		for i, id := range list {
			if !seen[id] || slices.Contains(list[:i], id) {
				return fmt.Errorf("broker %d is added or removed twice, or is no replica", id)
			}
		}
	}
	if len(p.Target()) == 0 || len(p.Original()) == 0 {
		return errors.New("no replica remains")
	}
	if p.Epoch < 1 {
		return fmt.Errorf("partition epoch %d of a partition that changed", p.Epoch)
	}
	return nil
}
