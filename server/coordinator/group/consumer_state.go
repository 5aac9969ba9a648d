package group

import (
	"slices"
)

// consumerState is the durable state of a group of the consumer protocol (KIP-848). It changes only
// by records. The Leader applies them when it decides, and State when they are committed,
// so both go through the same states.
type consumerState struct {
	roster[consumerMember, topicID]
	epoch       int32 // group epoch: grows with every change that requires a new assignment
	targetEpoch int32 // group epoch for which target was computed
	topicsHash  uint64
}

// firstEpoch is the epoch of a new group, as in Kafka. Its target assignment is empty.
const firstEpoch = 1

func newConsumerState() *consumerState {
	return &consumerState{
		epoch: firstEpoch, targetEpoch: firstEpoch, roster: newRoster[consumerMember, topicID](),
	}
}

// clone returns an independent copy. The copies share members and assignments, which are immutable.
func (c *consumerState) clone() *consumerState {
	copied := *c
	copied.roster = c.roster.clone()
	return &copied
}

// memberState is a member's progress towards its target assignment. The numbers are on disk.
type memberState uint8

const (
	memberStable     memberState = iota // has its target assignment in its epoch
	memberRevoking                      // has to revoke partitions before it can move to the next epoch
	memberUnreleased                    // waits for partitions that other members still have to revoke
)

// leftEpoch and staticLeftEpoch are the member epochs with which a member leaves: leftEpoch for
// good, staticLeftEpoch if it is static and will come back.
const (
	leftEpoch       = -1
	staticLeftEpoch = -2
)

// consumerMember is a member of a consumer group. It is immutable once it is in a consumerState.
type consumerMember struct {
	memberSubscription
	memberAssignment
}

// memberSubscription holds the properties that a member has sent.
type memberSubscription struct {
	id               string
	instanceID       *string // group.instance.id
	rackID           *string
	client           Client
	rebalanceTimeout int32                // ms
	topics           []string             // sorted
	regex            string               // RE2; empty for none
	assignor         string               // preferred server-side assignor; empty for none
	classic          *classicSubscription // nil unless the member uses the classic protocol
}

// classicSubscription holds the further properties of a member that uses the classic protocol.
type classicSubscription struct {
	sessionTimeout int32 // ms
	protocols      []protocol
}

// memberAssignment is the current assignment of a consumer.
type memberAssignment = heldAssignment[topicID]

// heldAssignment is the current assignment of a member: partitions of topics, or tasks of a Streams
// application.
type heldAssignment[K comparable] struct {
	epoch         int32
	previousEpoch int32
	state         memberState
	assigned      heldSet[K]
	revoking      heldSet[K] // the member has to revoke these; it owns them until it reports that it has
}

func (s *memberSubscription) equal(other *memberSubscription) bool {
	return s.id == other.id && sameOptional(s.instanceID, other.instanceID) && sameOptional(s.rackID, other.rackID) &&
		s.client == other.client && s.rebalanceTimeout == other.rebalanceTimeout && slices.Equal(s.topics, other.topics) &&
		s.regex == other.regex && s.assignor == other.assignor && s.classic.equal(other.classic)
}

func (c *classicSubscription) equal(other *classicSubscription) bool {
	if c == nil || other == nil {
		return c == other
	}
	return c.sessionTimeout == other.sessionTimeout && slices.EqualFunc(c.protocols, other.protocols, protocol.equal)
}

func (a *heldAssignment[K]) equal(other *heldAssignment[K]) bool {
	return a.epoch == other.epoch && a.previousEpoch == other.previousEpoch && a.state == other.state &&
		a.assigned.equal(other.assigned) && a.revoking.equal(other.revoking)
}

// heldSince reports whether the member has had a partition since an epoch, or longer.
func (a *heldAssignment[K]) heldSince(of K, partition, epoch int32) bool {
	for _, set := range []heldSet[K]{a.assigned, a.revoking} {
		if since, ok := set[of][partition]; ok {
			return since <= epoch
		}
	}
	return false
}

func sameOptional(a, b *string) bool {
	if a == nil || b == nil {
		return a == b
	}
	return *a == *b
}

// records returns the records that build this state from nothing.
func (c *consumerState) records(group string) []epochRecord[*consumerState] {
	records := []epochRecord[*consumerState]{consumerGroupStored{group, c.epoch, c.targetEpoch, c.topicsHash}}
	for _, m := range sorted(c.members) {
		records = append(records,
			consumerMemberStored{group, m.memberSubscription}, consumerAssignmentStored{group, m.id, m.memberAssignment})
	}
	for id, target := range sorted(c.target) {
		records = append(records, consumerTargetStored{group, id, target})
	}
	return records
}
