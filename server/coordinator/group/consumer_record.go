package group

import "balsa/internal/wire"

// consumerRecord is a record of a group of the consumer protocol.
type consumerRecord interface {
	record
	// applyTo changes c, the state of the record's group.
	applyTo(c *consumerState)
	// member returns the id of the member whose partitions may change; "" if there is none.
	member() string
}

// consumerGroupStored sets the epochs of a group. It creates the group, or turns a classic group
// into a consumer group that has no members yet.
type consumerGroupStored struct {
	group       string
	epoch       int32
	targetEpoch int32
	topicsHash  uint64
}

// consumerMemberStored sets the subscription of a member, and adds the member if it is new.
type consumerMemberStored struct {
	group        string
	subscription memberSubscription
}

// consumerTargetStored sets the target assignment of a member.
type consumerTargetStored struct {
	group  string
	id     string
	target assignment
}

// consumerAssignmentStored sets the current assignment of a member.
type consumerAssignmentStored struct {
	group      string
	id         string
	assignment memberAssignment
}

// consumerMemberRemoved removes a member.
type consumerMemberRemoved struct {
	group string
	id    string
}

func (r consumerGroupStored) applyTo(c *consumerState) {
	c.epoch, c.targetEpoch, c.topicsHash = r.epoch, r.targetEpoch, r.topicsHash
}

func (r consumerMemberStored) applyTo(c *consumerState) {
	m := consumerMember{memberSubscription: r.subscription}
	if old := c.members[r.subscription.id]; old != nil {
		m.memberAssignment = old.memberAssignment
	}
	c.members[r.subscription.id] = &m
}

func (r consumerTargetStored) applyTo(c *consumerState) {
	setTarget(c.target, r.id, r.target)
}

// setTarget sets the target assignment of a member. Empty ones are not stored.
func setTarget[K comparable](targets map[string]partitionSet[K], id string, target partitionSet[K]) {
	if len(target) == 0 {
		delete(targets, id)
		return
	}
	targets[id] = target
}

func (r consumerAssignmentStored) applyTo(c *consumerState) {
	old := c.members[r.id]
	if old == nil {
		return
	}
	c.members[r.id] = &consumerMember{memberSubscription: old.memberSubscription, memberAssignment: r.assignment}
}

func (r consumerMemberRemoved) applyTo(c *consumerState) {
	delete(c.members, r.id)
	delete(c.target, r.id)
}

func (r consumerGroupStored) member() string      { return "" }
func (r consumerMemberStored) member() string     { return r.subscription.id }
func (r consumerTargetStored) member() string     { return "" }
func (r consumerAssignmentStored) member() string { return r.id }
func (r consumerMemberRemoved) member() string    { return r.id }

func (r consumerGroupStored) apply(s *State) {
	g := s.obtain(r.group)
	g.membership = nil
	if g.consumer == nil {
		g.consumer = newConsumerState()
	}
	r.applyTo(g.consumer)
}

func (r consumerMemberStored) apply(s *State)     { s.applyConsumer(r.group, r) }
func (r consumerTargetStored) apply(s *State)     { s.applyConsumer(r.group, r) }
func (r consumerAssignmentStored) apply(s *State) { s.applyConsumer(r.group, r) }
func (r consumerMemberRemoved) apply(s *State)    { s.applyConsumer(r.group, r) }

func (s *State) applyConsumer(group string, r consumerRecord) {
	if g := s.groups[group]; g != nil && g.consumer != nil {
		r.applyTo(g.consumer)
	}
}

func (r consumerGroupStored) fields(f *wire.Fields) record {
	head(f, recordConsumerGroupStored, &r.group)
	wire.Int(f, &r.epoch)
	wire.Int(f, &r.targetEpoch)
	wire.Fixed64(f, &r.topicsHash)
	return result(f, r)
}

func (r consumerMemberStored) fields(f *wire.Fields) record {
	head(f, recordConsumerMemberStored, &r.group)
	s := &r.subscription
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
	return result(f, r)
}

func (r consumerTargetStored) fields(f *wire.Fields) record {
	head(f, recordConsumerTargetStored, &r.group)
	f.Str(&r.id)
	byTopic().set(f, &r.target)
	return result(f, r)
}

func (r consumerAssignmentStored) fields(f *wire.Fields) record {
	head(f, recordConsumerAssignmentStored, &r.group)
	f.Str(&r.id)
	byTopic().assignment(f, &r.assignment)
	return result(f, r)
}

func (r consumerMemberRemoved) fields(f *wire.Fields) record {
	head(f, recordConsumerMemberRemoved, &r.group)
	f.Str(&r.id)
	return result(f, r)
}
