package coordinator

import (
	"time"

	"balsa/server/coordinator/group"
	"balsa/server/coordinator/txn"
	"balsa/server/coordinator/verdict"
	"balsa/server/metadata"
)

// This file fits the shards to the partitions after a recovery from a lost majority. Each method works on
// the shards that this node leads. It returns those in which it is done, and must be repeated for the rest.

// LimitOffsets is group.Leader.LimitOffsets.
func (h *Host) LimitOffsets(end verdict.End) (moved int, shards []int32) {
	shards = h.inLedShards(func(s *shard) bool {
		n, done := s.leader.LimitOffsets(end)
		moved += n
		return done
	})
	return moved, shards
}

// Producers returns the producers that commit offsets in transactions.
func (h *Host) Producers() (all []verdict.Producer, shards []int32) {
	shards = h.inLedShards(func(s *shard) bool {
		for _, p := range s.leader.Producers() {
			p.Topic, p.Partition = metadata.CoordinatorTopic, s.id
			all = append(all, p)
		}
		return true
	})
	return all, shards
}

// Judge returns the outcome of each producer's open transaction, which is Abort if no shard here knows it.
// It first forgets the producers that have a later epoch than their coordinator.
func (h *Host) Judge(producers []verdict.Producer) (outcomes []verdict.Outcome, shards []int32) {
	epochs := map[int64]int16{}
	for _, p := range producers {
		epochs[p.ID] = max(epochs[p.ID], p.Epoch)
	}
	outcomes = make([]verdict.Outcome, len(producers))
	return outcomes, h.inLedShards(func(s *shard) bool {
		judge := s.state.txn.Outcomes()
		for i, p := range producers {
			outcomes[i] = max(outcomes[i], judge(txn.Partition{Topic: p.Topic, Partition: p.Partition}, p.ID, p.Epoch))
		}
		return s.txn.ForgetOvertaken(epochs)
	})
}

// inLedShards calls f under the lock of each shard that this node leads, and returns those for which f
// returns true.
func (h *Host) inLedShards(f func(*shard) bool) (shards []int32) {
	for _, s := range h.allShards() {
		s.withLeader(func(*group.Leader, time.Time) {
			if f(s) {
				shards = append(shards, s.id)
			}
		})
	}
	return shards
}
