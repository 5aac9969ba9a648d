package ownership

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
	"balsa/server/metadata/owner"
)

// route returns the dead-letter topic of a group, or "" if it has none.
func (r *Rule) route(group string) string {
	return r.image.GroupConfigs(group)[metadata.ConfigDeadLetterTopic]
}

// Verdict returns what the broker may do for a share group on a topic.
func (r *Rule) Verdict(group, topic string) owner.Verdict {
	dormant := !r.Keeps(group, topic)
	v := owner.Verdict{Dormant: dormant, Expires: dormant}
	target := r.route(group)
	if target == "" {
		if q := r.image.Routing.Queue(topic); q != nil && group == topic {
			if link, ok := routing.LinkOf(q); ok {
				v.Blocked = r.Dormant(link)
			}
		}
		return v
	}
	if v.Blocked = r.unreadable(group, topic); v.Blocked != "" {
		v.Expires = dormant || r.isGuest(group, topic) // one queue must not hold back another
		return v
	}
	v.Blocked = r.unwritable(group, topic, target)
	v.Queue, v.Redirected = r.redirect(group, topic)
	return v
}

// isGuest says whether a group is that of one queue, and reads another topic.
func (r *Rule) isGuest(group, topic string) bool { return group != topic && r.isQueue(group) }

// unreadable returns the reason why the records of a topic may not be copied for a group, or "" if
// they may. The owners of the route and of the hold must both be allowed to read them. A worker can
// stand in for the owner of the hold, except in a guest: whoever receives from a queue has not
// chosen the topics that it subscribes to.
func (r *Rule) unreadable(group, topic string) string {
	owners := r.image.Owners(group)
	if holder, owned := owners[owner.HoldOn(topic)]; owned && !r.may(holder, read, topic) &&
		(r.isGuest(group, topic) || r.workers(group, topic) == 0) {
		return lacks(holder, read, topic)
	}
	if router, owned := owners[owner.TheRoute()]; owned && !r.may(router, read, topic) {
		return lacks(router, read, topic)
	}
	return ""
}

// writers returns the users for whom the dead letters of a group and a topic are written: the owner
// of the route, and the owner of the hold if it has added the topic to a group that was set up for
// others. Otherwise a worker could fill the dead-letter topic from a topic of its own.
func (r *Rule) writers(group, topic string) (all []owner.Owner) {
	owners := r.image.Owners(group)
	router, routed := owners[owner.TheRoute()]
	if routed {
		all = append(all, router)
	}
	holder, held := owners[owner.HoldOn(topic)]
	if !held || group == topic {
		return all
	}
	added := r.isQueue(group)
	for key, other := range owners {
		added = added || routed && key.Kind == owner.Hold && other.Founder == router.User && holder.Founder != router.User
	}
	if added {
		all = append(all, holder)
	}
	return all
}

// unwritable returns the reason why the dead letters of a group and a topic may not be written to
// the target, or "" if they may.
func (r *Rule) unwritable(group, topic, target string) string {
	writers := r.writers(group, topic)
	for _, o := range writers {
		if op, lacking := r.lackingOnTarget(o, target); lacking {
			return lacks(o, op, target)
		}
	}
	if t := r.image.Topic(target); t != nil && len(writers) > 0 {
		policy := queueing.AllowPolicyOf(t.Configs)
		if !policy.Allows(topic) && !(r.isQueue(group) && policy.Allows(group)) {
			return fmt.Sprintf("the %s of %s does not allow %s", queueing.AllowAttribute, target, topic)
		}
	}
	return ""
}

// lackingOnTarget returns an operation that an owner needs on a dead-letter topic but may not run.
func (r *Rule) lackingOnTarget(o owner.Owner, target string) (op kmsg.ACLOperation, lacking bool) {
	if !r.may(o, write, target) {
		return write, true
	}
	return create, r.image.Topic(target) == nil && !r.may(o, create, target)
}

// redirect returns where a redrive may send the dead letters of a group, if not back to their
// topic. Otherwise a mere reader of the topic could have an administrator write to it.
func (r *Rule) redirect(group, topic string) (queue string, redirected bool) {
	redirected = r.isSubscription(group, topic)
	for _, o := range r.writers(group, topic) {
		redirected = redirected || group != topic && !r.may(o, write, topic)
	}
	if redirected && r.isQueue(group) {
		queue = group
	}
	return queue, redirected
}
