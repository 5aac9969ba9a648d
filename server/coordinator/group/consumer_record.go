package group

import "balsa/internal/wire"

// The records about the members of a consumer group.
type (
	consumerMemberStored     = memberStored[*consumerState, memberSubscription]
	consumerTargetStored     = targetStored[*consumerState, topicID]
	consumerAssignmentStored = assignmentStored[*consumerState, memberAssignment]
	consumerMemberRemoved    = memberRemoved[*consumerState]
)

func (*consumerState) kinds() memberKinds {
	return memberKinds{
		recordConsumerMemberStored, recordConsumerTargetStored, recordConsumerAssignmentStored,
		recordConsumerMemberRemoved,
	}
}

func (c *consumerState) setAssignment(id string, a memberAssignment) {
	c.editMember(id).memberAssignment = a
}

func (s memberSubscription) storeIn(state *consumerState) {
	state.editMember(s.id).memberSubscription = s
}
func (s memberSubscription) memberID() string { return s.id }

func (s *memberSubscription) fields(f *wire.Fields) {
	f.Str(&s.id)
	f.Optional(&s.instanceID)
	f.Optional(&s.rackID)
	clientFields(f, &s.client)
	wire.Int(f, &s.rebalanceTimeout)
	f.Strings(&s.topics)
	f.Str(&s.regex)
	f.Str(&s.assignor)
	wire.Pointer(f, &s.classic, func(c *classicSubscription) {
		const leastProtocol = 2
		wire.Int(f, &c.sessionTimeout)
		wire.ListOrNil(f, &c.protocols, leastProtocol, func(p *protocol) {
			f.Str(&p.name)
			wire.Bytes(f, &p.metadata)
		})
	})
}

// consumerGroupStored sets the epochs of a group. It creates the group, or turns a classic group
// into a consumer group that has no members yet.
type consumerGroupStored struct {
	group       string
	epoch       int32
	targetEpoch int32
	topicsHash  uint64
}

func (r consumerGroupStored) applyTo(c *consumerState) {
	c.epoch, c.targetEpoch, c.topicsHash = r.epoch, r.targetEpoch, r.topicsHash
}

func (r consumerGroupStored) member() string { return "" }

func (r consumerGroupStored) apply(s *State) {
	g := s.obtain(r.group)
	g.membership = nil
	if g.consumer == nil {
		g.consumer = newConsumerState()
	}
	r.applyTo(g.consumer)
}

func (r consumerGroupStored) fields(f *wire.Fields) record {
	head(f, recordConsumerGroupStored, &r.group)
	wire.Int(f, &r.epoch)
	wire.Int(f, &r.targetEpoch)
	wire.Fixed64(f, &r.topicsHash)
	return result(f, r)
}
