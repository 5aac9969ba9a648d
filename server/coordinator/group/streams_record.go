package group

import (
	"balsa/internal/wire"
	"balsa/server/coordinator/streams"
)

// streamsRecord is a record of a streams group.
type streamsRecord interface {
	record
	// applyTo changes s, the state of the record's group.
	applyTo(s *streamsState)
	// member returns the id of the member whose tasks may change; "" if there is none.
	member() string
}

// streamsGroupStored sets the epochs of a streams group. It creates the group, or turns an empty
// classic group into a streams group.
type streamsGroupStored struct {
	group  string
	epochs streamsEpochs
}

// streamsTopologyStored sets the topology of the application.
type streamsTopologyStored struct {
	group    string
	topology *streams.Topology
}

// streamsMemberStored sets the subscription of a member, and adds the member if it is new.
type streamsMemberStored struct {
	group        string
	subscription streamsSubscription
}

// streamsTargetStored sets the target assignment of a member.
type streamsTargetStored struct {
	group  string
	id     string
	target taskSet
}

// streamsAssignmentStored sets the current assignment of a member.
type streamsAssignmentStored struct {
	group      string
	id         string
	assignment heldAssignment[taskKind]
}

// streamsMemberRemoved removes a member.
type streamsMemberRemoved struct {
	group string
	id    string
}

func (r streamsGroupStored) applyTo(s *streamsState)    { s.streamsEpochs = r.epochs }
func (r streamsTopologyStored) applyTo(s *streamsState) { s.topology = r.topology }

func (r streamsMemberStored) applyTo(s *streamsState) {
	m := streamsMember{streamsSubscription: r.subscription}
	if old := s.members[r.subscription.id]; old != nil {
		m.heldAssignment = old.heldAssignment
	}
	s.members[r.subscription.id] = &m
}

func (r streamsTargetStored) applyTo(s *streamsState) {
	setTarget(s.target, r.id, r.target)
}

func (r streamsAssignmentStored) applyTo(s *streamsState) {
	if old := s.members[r.id]; old != nil {
		s.members[r.id] = &streamsMember{streamsSubscription: old.streamsSubscription, heldAssignment: r.assignment}
	}
}

func (r streamsMemberRemoved) applyTo(s *streamsState) {
	delete(s.members, r.id)
	delete(s.target, r.id)
}

func (r streamsGroupStored) member() string      { return "" }
func (r streamsTopologyStored) member() string   { return "" }
func (r streamsMemberStored) member() string     { return r.subscription.id }
func (r streamsTargetStored) member() string     { return "" }
func (r streamsAssignmentStored) member() string { return r.id }
func (r streamsMemberRemoved) member() string    { return r.id }

func (r streamsGroupStored) apply(s *State) {
	g := s.obtain(r.group)
	g.membership = nil
	if g.streams == nil {
		g.streams = newStreamsState()
	}
	r.applyTo(g.streams)
}

func (r streamsTopologyStored) apply(s *State)   { s.applyStreams(r.group, r) }
func (r streamsMemberStored) apply(s *State)     { s.applyStreams(r.group, r) }
func (r streamsTargetStored) apply(s *State)     { s.applyStreams(r.group, r) }
func (r streamsAssignmentStored) apply(s *State) { s.applyStreams(r.group, r) }
func (r streamsMemberRemoved) apply(s *State)    { s.applyStreams(r.group, r) }

func (s *State) applyStreams(group string, r streamsRecord) {
	if g := s.groups[group]; g != nil && g.streams != nil {
		r.applyTo(g.streams)
	}
}

func (r streamsGroupStored) fields(f *wire.Fields) record {
	head(f, recordStreamsGroupStored, &r.group)
	wire.Int(f, &r.epochs.epoch)
	wire.Int(f, &r.epochs.targetEpoch)
	wire.Fixed64(f, &r.epochs.topicsHash)
	wire.Int(f, &r.epochs.validated)
	wire.Int(f, &r.epochs.standbys)
	return result(f, r)
}

func (r streamsTopologyStored) fields(f *wire.Fields) record {
	head(f, recordStreamsTopologyStored, &r.group)
	if f.Reading() {
		r.topology = &streams.Topology{}
	}
	wire.Int(f, &r.topology.Epoch)
	const leastSubtopology = 6
	wire.List(f, &r.topology.Subtopologies, leastSubtopology, func(s *streams.Subtopology) {
		f.Str(&s.ID)
		f.Strings(&s.SourceTopics)
		f.Strings(&s.RepartitionSinks)
		internalTopicsFields(f, &s.RepartitionSources)
		internalTopicsFields(f, &s.Changelogs)
		wire.ListOrNil(f, &s.Copartitioned, 1, f.Strings)
	})
	return result(f, r)
}

func internalTopicsFields(f *wire.Fields, topics *[]streams.InternalTopic) {
	const leastTopic = 4
	wire.List(f, topics, leastTopic, func(t *streams.InternalTopic) {
		f.Str(&t.Name)
		wire.Int(f, &t.Partitions)
		wire.Int(f, &t.ReplicationFactor)
		f.StringMap(&t.Configs)
	})
}

func (r streamsMemberStored) fields(f *wire.Fields) record {
	head(f, recordStreamsMemberStored, &r.group)
	s := &r.subscription
	f.Str(&s.id)
	f.Optional(&s.rackID)
	clientFields(f, &s.client)
	wire.Int(f, &s.rebalanceTimeout)
	wire.Int(f, &s.topologyEpoch)
	f.Str(&s.process)
	wire.Pointer(f, &s.endpoint, func(e *streamsEndpoint) {
		f.Str(&e.host)
		wire.Uint(f, &e.port)
	})
	f.StringMap(&s.tags)
	return result(f, r)
}

func (r streamsTargetStored) fields(f *wire.Fields) record {
	head(f, recordStreamsTargetStored, &r.group)
	f.Str(&r.id)
	byTask().set(f, &r.target)
	return result(f, r)
}

func (r streamsAssignmentStored) fields(f *wire.Fields) record {
	head(f, recordStreamsAssignmentStored, &r.group)
	f.Str(&r.id)
	byTask().assignment(f, &r.assignment)
	return result(f, r)
}

func (r streamsMemberRemoved) fields(f *wire.Fields) record {
	head(f, recordStreamsMemberRemoved, &r.group)
	f.Str(&r.id)
	return result(f, r)
}
