package group

import (
	"fmt"

	"balsa/internal/wire"
)

// The records about the members of a share group.
type (
	shareMemberStored     = memberStored[*shareState, shareSubscription]
	shareTargetStored     = targetStored[*shareState, topicID]
	shareAssignmentStored = assignmentStored[*shareState, shareAssignment]
	shareMemberRemoved    = memberRemoved[*shareState]
)

func (*shareState) kinds() memberKinds {
	return memberKinds{
		recordShareMemberStored, recordShareTargetStored, recordShareAssignmentStored, recordShareMemberRemoved,
	}
}

func (s *shareState) setAssignment(id string, a shareAssignment) {
	s.editMember(id).shareAssignment = a
}

func (s shareSubscription) storeIn(state *shareState) { state.editMember(s.id).shareSubscription = s }
func (s shareSubscription) memberID() string          { return s.id }

func (s *shareSubscription) fields(f *wire.Fields) {
	f.Str(&s.id)
	f.Optional(&s.rackID)
	clientFields(f, &s.client)
	f.Strings(&s.topics)
}

// shareGroupStored sets the epochs of a share group, and creates the group if it does not exist.
type shareGroupStored struct {
	group       string
	epoch       int32
	targetEpoch int32
	topicsHash  uint64
}

// sharePartitionsMoved sets the state of share partitions.
type sharePartitionsMoved struct {
	group      string
	to         sharePartitionState
	partitions assignment
	metadata   uint64 // Image.Version in which the topics were found
}

func (r shareGroupStored) applyTo(s *shareState) {
	s.epoch, s.targetEpoch, s.topicsHash = r.epoch, r.targetEpoch, r.topicsHash
}

func (r sharePartitionsMoved) applyTo(s *shareState) { s.movePartitions(r.partitions, r.to) }

func (r shareGroupStored) member() string     { return "" }
func (r sharePartitionsMoved) member() string { return "" }

func (r shareGroupStored) apply(s *State) {
	g := s.obtain(r.group)
	if g.share == nil {
		g.share = newShareState()
	}
	r.applyTo(g.share)
}

func (r sharePartitionsMoved) apply(s *State) {
	applyIn(s, r.group, r.applyTo)
	s.indexReader(r.group, r.partitions)
	s.metadata = max(s.metadata, r.metadata)
}

func (r shareGroupStored) fields(f *wire.Fields) record {
	head(f, recordShareGroupStored, &r.group)
	wire.Int(f, &r.epoch)
	wire.Int(f, &r.targetEpoch)
	wire.Fixed64(f, &r.topicsHash)
	return result(f, r)
}

func (r sharePartitionsMoved) fields(f *wire.Fields) record {
	head(f, recordSharePartitionsMoved, &r.group)
	if wire.Byte(f, &r.to); r.to >= sharePartitionStates {
		f.Fail(fmt.Errorf("unknown state %d of share partitions", r.to))
	}
	byTopic().set(f, &r.partitions)
	wire.Uint(f, &r.metadata)
	return result(f, r)
}
