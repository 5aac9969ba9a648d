// Package ownership is the home of one rule: the broker acts for the owner of a stored thing, with
// the rights that this owner has at that moment. A Rule decides, and a Registry has the controller
// store who owns what. Package owner explains the words; docs/internals/adr/0022-owners.md has the reasons.
//
// A thing without an owner is not restricted. It was stored while ACLs were not enforced, or before
// the metadata had owners.
package ownership

import (
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/server/metadata"
	"balsa/server/metadata/owner"
)

// The operations on topics that the rule asks about.
const (
	read         = kmsg.ACLOperationRead
	write        = kmsg.ACLOperationWrite
	create       = kmsg.ACLOperationCreate
	remove       = kmsg.ACLOperationDelete
	alterConfigs = kmsg.ACLOperationAlterConfigs
)

// Rule decides by one version of the metadata. Safe for concurrent use.
type Rule struct {
	image   *metadata.Image
	by      acl.Authorizer // with the ACLs of image
	configs *metadata.Resolver
	deleted acl.Principal // a user that counts as deleted; see CheckDeletion

	indexed sync.Once
	backed  map[foundation]bool // an owner or a worker of theirs has a right; set by indexed
}

// foundation stands for the holds on a topic that one user has begun.
type foundation struct {
	topic   string
	founder acl.Principal
}

// may says whether an owner may run an operation on a topic now.
func (r *Rule) may(o owner.Owner, op kmsg.ACLOperation, topic string) bool {
	if o.Super || o.Deleted || o.User == r.deleted && o.User != (acl.Principal{}) {
		return o.Super
	}
	if op == create && r.by.Decide(o.User, o.Host, op, kmsg.ACLResourceTypeCluster, acl.ClusterName).Allowed {
		return true
	}
	return r.by.Decide(o.User, o.Host, op, kmsg.ACLResourceTypeTopic, topic).Allowed
}

func (r *Rule) isQueue(topic string) bool { return r.configs.IsQueue(r.image, topic) }

// isSubscription says whether a group is that of a queue which subscribes to another topic.
func (r *Rule) isSubscription(group, topic string) bool {
	return r.image.ShareFilter(group, topic) != "" && r.isGuest(group, topic)
}

// accessLevel is how much a user may do with a topic by way of a group. More is better.
type accessLevel int

const (
	noAccess accessLevel = iota
	// mayKeep: the user may decide what the topic keeps, because it may set the retention anyway.
	mayKeep
	// mayRead: the user may also get the records.
	mayRead
)

func (r *Rule) accessLevel(o owner.Owner, topic string) accessLevel {
	switch {
	case r.may(o, read, topic):
		return mayRead
	case r.may(o, alterConfigs, topic):
		return mayKeep
	}
	return noAccess
}

// Keeps says whether a group has an effect on what a queue keeps and deletes. It has while the
// owner of its hold, or one of its workers, has a right to the queue.
//
// The holds of one founder on a queue end together. Otherwise, after the creator of a fan-out queue
// has left, the first group whose workers return would delete the messages of the others.
func (r *Rule) Keeps(group, topic string) bool {
	holder, owned := r.image.Owners(group)[owner.HoldOn(topic)]
	if !owned || r.accessLevel(holder, topic) != noAccess {
		return true
	}
	r.indexed.Do(r.findBacked)
	return r.backed[foundation{topic, holder.Founder}]
}

func (r *Rule) findBacked() {
	r.backed = map[foundation]bool{}
	for _, owners := range r.image.AllOwners() {
		for key, o := range owners {
			if key.Kind == owner.Hold && r.accessLevel(o, key.Topic) != noAccess ||
				key.Kind == owner.Worker && r.may(o, read, key.Topic) {
				r.backed[foundation{key.Topic, owners[owner.HoldOn(key.Topic)].Founder}] = true
			}
		}
	}
}

// workers counts the workers of a hold that may still read the topic.
func (r *Rule) workers(group, topic string) (n int) {
	for key, o := range r.image.Owners(group) {
		if key.Kind == owner.Worker && key.Topic == topic && r.may(o, read, topic) {
			n++
		}
	}
	return n
}

// lacks says in words that an owner may not run an operation on a topic.
func lacks(o owner.Owner, op kmsg.ACLOperation, topic string) string {
	if o.Deleted {
		return fmt.Sprintf("%s was deleted", o.User)
	}
	return fmt.Sprintf("%s has no right to %s topic %s", o.User, op, topic)
}

// Refusal means that a request needs an operation on a topic that its caller may not run.
type Refusal struct {
	Operation kmsg.ACLOperation
	Topic     string
	message   string // for the caller; names only topics that the request names
}

func (r *Refusal) Error() string { return r.message }

func refusef(op kmsg.ACLOperation, topic, format string, args ...any) *Refusal {
	return &Refusal{op, topic, fmt.Sprintf(format, args...)}
}
