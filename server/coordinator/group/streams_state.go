package group

import (
	"cmp"
	"maps"
	"slices"

	"balsa/server/coordinator/streams"
)

// streamsState is the durable state of a streams group (KIP-1071), which is the group of a Kafka
// Streams application. Like consumerState it changes only by records, which the Leader and State
// apply in the same way.
type streamsState struct {
	roster[streamsMember, taskKind]
	streamsEpochs
	topology *streams.Topology // from the first member that joined; nil until it is stored
}

// streamsEpochs holds the epochs of a streams group and the inputs of its assignment.
type streamsEpochs struct {
	epoch       int32 // group epoch: grows with every change that requires a new assignment
	targetEpoch int32 // group epoch for which target was computed
	topicsHash  uint64
	// validated is the topology's epoch if all of its topics exist, else noTopology.
	validated int32
	standbys  int32 // streams.num.standby.replicas in this epoch
}

// noTopology is the epoch of a missing topology.
const noTopology = -1

// taskRole is the role in which a member has a task. The numbers are on disk.
type taskRole uint8

const (
	activeTask  taskRole = iota // processes records
	standbyTask                 // keeps a copy of the task's state

	taskRoles
)

// taskKind identifies the tasks of a subtopology in one role.
type taskKind struct {
	role        taskRole
	subtopology string
}

// taskSet and heldTasks are sets of tasks. A task is identified by its taskKind and the partition
// that it reads.
type (
	taskSet   = partitionSet[taskKind]
	heldTasks = heldSet[taskKind]
)

// streamsMember is a member of a streams group. It is immutable once it is in a streamsState.
type streamsMember struct {
	streamsSubscription
	heldAssignment[taskKind]
}

// streamsSubscription holds the properties that a member has sent.
type streamsSubscription struct {
	id               string
	rackID           *string
	client           Client
	rebalanceTimeout int32 // ms
	topologyEpoch    int32
	process          string // members of the same process share its disk
	endpoint         *streamsEndpoint
	tags             map[string]string
}

// streamsEndpoint is the address for interactive queries about a member's state.
type streamsEndpoint struct {
	host string
	port uint16
}

func newStreamsState() *streamsState {
	return &streamsState{
		streamsEpochs: streamsEpochs{epoch: firstEpoch, targetEpoch: firstEpoch, validated: noTopology},
		roster:        newRoster[streamsMember, taskKind](),
	}
}

// clone returns an independent copy. The copies share members, topologies and assignments, which
// are immutable.
func (s *streamsState) clone() *streamsState {
	copied := *s
	copied.roster = s.roster.clone()
	return &copied
}

func (s *streamsSubscription) equal(other *streamsSubscription) bool {
	sameEndpoint := s.endpoint == other.endpoint || s.endpoint != nil && other.endpoint != nil && *s.endpoint == *other.endpoint
	return s.id == other.id && sameOptional(s.rackID, other.rackID) && s.client == other.client &&
		s.rebalanceTimeout == other.rebalanceTimeout && s.topologyEpoch == other.topologyEpoch && s.process == other.process &&
		sameEndpoint && maps.Equal(s.tags, other.tags)
}

// records returns the records that build this state from nothing.
func (s *streamsState) records(group string) []record {
	records := []record{streamsGroupStored{group, s.streamsEpochs}}
	if s.topology != nil {
		records = append(records, streamsTopologyStored{group, s.topology})
	}
	for _, m := range sorted(s.members) {
		records = append(records, streamsMemberStored{group, m.streamsSubscription}, streamsAssignmentStored{group, m.id, m.heldAssignment})
	}
	for id, target := range sorted(s.target) {
		records = append(records, streamsTargetStored{group, id, target})
	}
	return records
}

// sortedKinds returns the keys of m in ascending order.
func sortedKinds[V any](m map[taskKind]V) []taskKind {
	return slices.SortedFunc(maps.Keys(m), compareKinds)
}

func compareKinds(a, b taskKind) int {
	return cmp.Or(cmp.Compare(a.role, b.role), cmp.Compare(a.subtopology, b.subtopology))
}
