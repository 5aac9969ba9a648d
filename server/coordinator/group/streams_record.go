package group

import (
	"balsa/internal/wire"
	"balsa/server/coordinator/streams"
)

// The records about the members of a streams group.
type (
	streamsMemberStored     = memberStored[*streamsState, streamsSubscription]
	streamsTargetStored     = targetStored[*streamsState, taskKind]
	streamsAssignmentStored = assignmentStored[*streamsState, heldAssignment[taskKind]]
	streamsMemberRemoved    = memberRemoved[*streamsState]
)

func (*streamsState) kinds() memberKinds {
	return memberKinds{
		recordStreamsMemberStored, recordStreamsTargetStored, recordStreamsAssignmentStored, recordStreamsMemberRemoved,
	}
}

func (s *streamsState) setAssignment(id string, a heldAssignment[taskKind]) {
	s.editMember(id).heldAssignment = a
}

func (s streamsSubscription) storeIn(state *streamsState) {
	state.editMember(s.id).streamsSubscription = s
}
func (s streamsSubscription) memberID() string { return s.id }

func (s *streamsSubscription) fields(f *wire.Fields) {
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

func (r streamsGroupStored) applyTo(s *streamsState)    { s.streamsEpochs = r.epochs }
func (r streamsTopologyStored) applyTo(s *streamsState) { s.topology = r.topology }

func (r streamsGroupStored) member() string    { return "" }
func (r streamsTopologyStored) member() string { return "" }

func (r streamsGroupStored) apply(s *State) {
	g := s.obtain(r.group)
	g.membership = nil
	if g.streams == nil {
		g.streams = newStreamsState()
	}
	r.applyTo(g.streams)
}

func (r streamsTopologyStored) apply(s *State) { applyIn(s, r.group, r.applyTo) }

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
