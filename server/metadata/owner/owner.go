// Package owner describes the owners of things that the broker acts on after the request that
// stored them has ended. The cluster's metadata keeps them, and package ownership decides with
// them. See docs/internals/adr/0022-owners.md.
//
// A hold is the fact that a share group reads a topic, or that a consumer group has offsets in a
// queue. A queue keeps its records for the groups that hold it. A route is the dead-letter topic
// of a group.
package owner

import (
	"cmp"
	"strings"

	"balsa/protocol/acl"
)

// Kind says what is owned. The numbers are stored: never change or reuse one.
type Kind byte

// The kinds of things that have owners.
const (
	Hold   Kind = 1 // owned by the user who made the group read the topic
	Worker Kind = 2 // a further user who receives or commits for a hold
	Route  Kind = 3 // owned by the user who named the dead-letter topic
	// Schedule is owned by the user who defined it. Its group has the name of its queue.
	Schedule Kind = 4
)

// Key identifies an owned thing within its group.
type Key struct {
	Kind  Kind
	Topic string        // that is held; empty for a Route; the name of a Schedule
	User  acl.Principal // only for a Worker
}

// HoldOn returns the key of a group's hold on a topic.
func HoldOn(topic string) Key { return Key{Kind: Hold, Topic: topic} }

// WorkerOn returns the key of a worker of a group's hold on a topic.
func WorkerOn(topic string, user acl.Principal) Key { return Key{Worker, topic, user} }

// TheRoute returns the key of a group's route.
func TheRoute() Key { return Key{Kind: Route} }

// OfSchedule returns the key of a schedule.
func OfSchedule(name string) Key { return Key{Kind: Schedule, Topic: name} }

// Compare orders keys.
func (k Key) Compare(other Key) int {
	return cmp.Or(cmp.Compare(k.Kind, other.Kind), strings.Compare(k.Topic, other.Topic),
		strings.Compare(k.User.Type, other.User.Type), strings.Compare(k.User.Name, other.User.Name))
}

// Owner is a user with whose rights the broker acts.
type Owner struct {
	User acl.Principal
	Host string // the IP address that the user came from, for ACLs that name one
	// Super says that the user was a super user. Such an owner keeps all rights for good.
	Super bool
	// Deleted says that the user was deleted. A later user of the same name is another owner.
	Deleted bool
	// Founder is the user who began a hold, or named the topic of a route. It stays when there is
	// another owner. It is empty for a route that had no owner.
	Founder acl.Principal
	// Since is the version of the metadata at which the user became the owner.
	Since uint64
}

// Verdict says what the broker may do for a share group on one topic. The zero value allows
// everything.
type Verdict struct {
	// Dormant means that the hold has ended: the group has no effect on the topic.
	Dormant bool
	// Blocked is the reason why the group's dead letters may not be written; empty: they may.
	Blocked string
	// Expires means that the topic's retention does not wait for the group and its dead letters.
	Expires bool
	// Redirected means that a redrive must not send the dead letters to the topic, but to Queue.
	// If Queue is empty, it must not send them anywhere unless it is told to.
	Redirected bool
	Queue      string
}
