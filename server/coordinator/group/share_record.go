package group

import (
	"fmt"

	"balsa/internal/wire"
)

// shareRecord is a record of a share group.
type shareRecord interface {
	record
	// applyTo changes s, the state of the record's group.
	applyTo(s *shareState)
}

// shareGroupStored sets the epochs of a share group, and creates the group if it does not exist.
type shareGroupStored struct {
	group       string
	epoch       int32
	targetEpoch int32
	topicsHash  uint64
}

// shareMemberStored sets the subscription of a member, and adds the member if it is new.
type shareMemberStored struct {
	group        string
	subscription shareSubscription
}

// shareTargetStored sets the target assignment of a member.
type shareTargetStored struct {
	group  string
	id     string
	target assignment
}

// shareAssignmentStored sets the current assignment of a member.
type shareAssignmentStored struct {
	group      string
	id         string
	assignment shareAssignment
}

// shareMemberRemoved removes a member.
type shareMemberRemoved struct {
	group string
	id    string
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

func (r shareMemberStored) applyTo(s *shareState) {
	m := shareMember{shareSubscription: r.subscription}
	if old := s.members[r.subscription.id]; old != nil {
		m.shareAssignment = old.shareAssignment
	}
	s.members[r.subscription.id] = &m
}

func (r shareTargetStored) applyTo(s *shareState) {
	setTarget(s.target, r.id, r.target)
}

func (r shareAssignmentStored) applyTo(s *shareState) {
	if old := s.members[r.id]; old != nil {
		s.members[r.id] = &shareMember{shareSubscription: old.shareSubscription, shareAssignment: r.assignment}
	}
}

func (r shareMemberRemoved) applyTo(s *shareState) {
	delete(s.members, r.id)
	delete(s.target, r.id)
}

func (r sharePartitionsMoved) applyTo(s *shareState) { s.movePartitions(r.partitions, r.to) }

func (r shareGroupStored) apply(s *State) {
	g := s.obtain(r.group)
	if g.share == nil {
		g.share = newShareState()
	}
	r.applyTo(g.share)
}

func (r shareMemberStored) apply(s *State)     { s.applyShare(r.group, r) }
func (r shareTargetStored) apply(s *State)     { s.applyShare(r.group, r) }
func (r shareAssignmentStored) apply(s *State) { s.applyShare(r.group, r) }
func (r shareMemberRemoved) apply(s *State)    { s.applyShare(r.group, r) }

func (r sharePartitionsMoved) apply(s *State) {
	s.applyShare(r.group, r)
	s.indexReader(r.group, r.partitions)
	s.metadata = max(s.metadata, r.metadata)
}

func (s *State) applyShare(group string, r shareRecord) {
	if g := s.groups[group]; g != nil && g.share != nil {
		r.applyTo(g.share)
	}
}

func (r shareGroupStored) fields(f *wire.Fields) record {
	head(f, recordShareGroupStored, &r.group)
	wire.Int(f, &r.epoch)
	wire.Int(f, &r.targetEpoch)
	wire.Fixed64(f, &r.topicsHash)
	return result(f, r)
}

func (r shareMemberStored) fields(f *wire.Fields) record {
	head(f, recordShareMemberStored, &r.group)
	s := &r.subscription
	f.Str(&s.id)
	f.Optional(&s.rackID)
	clientFields(f, &s.client)
	f.Strings(&s.topics)
	return result(f, r)
}

func (r shareTargetStored) fields(f *wire.Fields) record {
	head(f, recordShareTargetStored, &r.group)
	f.Str(&r.id)
	byTopic().set(f, &r.target)
	return result(f, r)
}

func (r shareAssignmentStored) fields(f *wire.Fields) record {
	head(f, recordShareAssignmentStored, &r.group)
	f.Str(&r.id)
	wire.Int(f, &r.assignment.epoch)
	wire.Int(f, &r.assignment.previousEpoch)
	byTopic().set(f, &r.assignment.assigned)
	return result(f, r)
}

func (r shareMemberRemoved) fields(f *wire.Fields) record {
	head(f, recordShareMemberRemoved, &r.group)
	f.Str(&r.id)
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
