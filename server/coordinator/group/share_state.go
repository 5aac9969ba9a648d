package group

import (
	"slices"
)

// shareState is the durable state of a share group (KIP-932). Like consumerState it changes only by
// records, which the Leader and State apply in the same way.
type shareState struct {
	roster[shareMember, topicID]
	epoch       int32 // group epoch: grows with every change that requires a new assignment
	targetEpoch int32 // group epoch for which target was computed
	topicsHash  uint64
	partitions  [sharePartitionStates]assignment // by state, without shareAbsent
}

// sharePartitionState is the coordinator's knowledge of a share partition, which is on the
// partition's leader. The coordinator stores the intended state before it asks for an action. So a
// share partition is never forgotten if the coordinator fails in between.
type sharePartitionState uint8

// The states. The numbers are on disk.
const (
	shareAbsent       sharePartitionState = iota // does not exist
	shareInitializing                            // may exist; is to be created
	shareInitialized                             // exists, so members can get the partition
	shareDeleting                                // may exist; is to be deleted before it can be created again
	shareAdding                                  // like shareInitializing, for partitions that a known topic has got since

	sharePartitionStates
)

// shareMember is a member of a share group. It is immutable once it is in a shareState.
type shareMember struct {
	shareSubscription
	shareAssignment
}

// shareSubscription holds the properties that a member has sent.
type shareSubscription struct {
	id     string
	rackID *string
	client Client
	topics []string // sorted
}

// shareAssignment is the current assignment of a member. Several members can have the same
// partition, so no member has to revoke one before another can get it.
type shareAssignment struct {
	epoch         int32
	previousEpoch int32
	assigned      assignment
}

func newShareState() *shareState {
	return &shareState{epoch: firstEpoch, targetEpoch: firstEpoch, roster: newRoster[shareMember, topicID]()}
}

// clone returns an independent copy. The copies share members and assignments, which are immutable.
func (s *shareState) clone() *shareState {
	copied := *s
	copied.roster = s.roster.clone()
	return &copied
}

// partitionState returns the state of one partition.
func (s *shareState) partitionState(topic topicID, partition int32) sharePartitionState {
	for state := shareInitializing; state < sharePartitionStates; state++ {
		if s.partitions[state].has(topic, partition) {
			return state
		}
	}
	return shareAbsent
}

// movePartitions sets the state of partitions.
func (s *shareState) movePartitions(moved assignment, to sharePartitionState) {
	for state := shareInitializing; state < sharePartitionStates; state++ {
		if state == to {
			s.partitions[state] = s.partitions[state].with(moved)
		} else {
			s.partitions[state] = s.partitions[state].without(moved)
		}
	}
}

// hasPartitions reports whether the group may have share partitions.
func (s *shareState) hasPartitions() bool {
	return slices.ContainsFunc(s.partitions[:], func(a assignment) bool { return len(a) > 0 })
}

// subscribed returns the names of all topics that members subscribe to, including missing ones.
func (s *shareState) subscribed() map[string]bool {
	names := map[string]bool{}
	for _, m := range s.members {
		for _, name := range m.topics {
			names[name] = true
		}
	}
	return names
}

func (s *shareSubscription) equal(other *shareSubscription) bool {
	return s.id == other.id && sameOptional(s.rackID, other.rackID) && s.client == other.client && slices.Equal(s.topics, other.topics)
}

// records returns the records that build this state from nothing.
func (s *shareState) records(group string) []record {
	records := []record{shareGroupStored{group, s.epoch, s.targetEpoch, s.topicsHash}}
	for _, m := range sorted(s.members) {
		records = append(records, shareMemberStored{group, m.shareSubscription}, shareAssignmentStored{group, m.id, m.shareAssignment})
	}
	for id, target := range sorted(s.target) {
		records = append(records, shareTargetStored{group, id, target})
	}
	for state := shareInitializing; state < sharePartitionStates; state++ {
		if partitions := s.partitions[state]; len(partitions) > 0 {
			records = append(records, sharePartitionsMoved{group: group, to: state, partitions: partitions})
		}
	}
	return records
}
