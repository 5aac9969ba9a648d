package ownership

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/queueing"
	"balsa/server/metadata"
	"balsa/server/metadata/owner"
)

// GroupChange is a client's change to the configs of a group.
type GroupChange struct {
	Group   string
	Set     map[string]string
	Removed []string
	// Whole says that Set lists all configs of the group, also those that the caller leaves as they are.
	Whole bool
	// Adopt is a topic whose hold the caller takes over, together with the group's route; empty:
	// none.
	Adopt string
}

// AlterGroup checks a change to the configs of a group, beyond Kafka's AlterConfigs on the group.
// It returns the edit that goes to the controller with the change.
func (r *Rule) AlterGroup(by owner.Owner, c *GroupChange) (*owner.Edit, *Refusal) {
	sender := c.schedulesOnly() && r.may(by, write, c.Group)
	if refused := r.mayChange(by, c.Group, alterConfigs); refused != nil && !sender {
		return nil, refused
	}
	if refused := r.mayFilter(by, c); refused != nil {
		return nil, refused
	}
	taken, refused := r.maySchedule(by, c)
	if refused != nil {
		return nil, refused
	}
	edit := &owner.Edit{By: by, Take: taken}
	target, named := c.Set[metadata.ConfigDeadLetterTopic]
	target = strings.TrimSpace(target)
	if c.Adopt != "" {
		if !r.may(by, read, c.Adopt) {
			return nil, refusef(read, c.Adopt, "To adopt a group needs READ on topic %s.", c.Adopt)
		}
		edit.Take = append(edit.Take, owner.HoldOn(c.Adopt))
		if !named {
			target = r.route(c.Group)
		}
	}
	if target == "" {
		return edit, nil
	}
	// A caller may repeat a route that it could not set, and the route keeps its owner. It also does
	// if a tool writes all configs back. The controller gives a changed route to the caller.
	switch refused := r.mayRoute(by, c.Group, target); {
	case refused != nil && (c.Adopt != "" || target != r.route(c.Group)):
		return nil, refused
	case refused == nil && !c.Whole:
		edit.Take = append(edit.Take, owner.TheRoute())
	}
	return edit, nil
}

// mayRoute refuses a route whose dead letters the broker could not write for this owner.
func (r *Rule) mayRoute(by owner.Owner, group, target string) *Refusal {
	if op, lacking := r.lackingOnTarget(by, target); lacking {
		return refusef(op, target, "Dead letters are written with the rights of the user who names their topic. That needs %s on topic %s.",
			op, target)
	}
	if r.isQueue(group) && !r.may(by, read, group) {
		return refusef(read, group, "Dead letters are copied with the rights of the user who names their topic. That needs READ on topic %s.",
			group)
	}
	return nil
}

// mayFilter refuses changes to the filters for topics that the caller may not read. The counts of a
// group with a filter tell what the records contain. Anybody may remove the filter of a hold that
// has ended.
func (r *Rule) mayFilter(by owner.Owner, c *GroupChange) *Refusal {
	current := r.image.GroupConfigs(c.Group)
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(c.Set)), c.Removed) {
		topic, isFilter := strings.CutPrefix(name, metadata.ShareFilterPrefix)
		value, set := c.Set[name]
		switch {
		case !isFilter || strings.TrimSpace(value) == current[name] || r.may(by, read, topic):
		case set || r.isQueue(topic) && r.Keeps(c.Group, topic) && r.accessLevel(by, topic) == noAccess:
			return refusef(read, topic, "To change %s needs READ on that topic.", name)
		}
	}
	return nil
}

// DeleteGroup checks the deletion of a group, beyond Kafka's Delete on the group.
func (r *Rule) DeleteGroup(by owner.Owner, group string) *Refusal {
	return r.mayChange(by, group, remove)
}

// DeleteWithQueue is DeleteGroup for a group that loses its configs together with a queue. Only the
// group with the queue's name takes its subscriptions along.
func (r *Rule) DeleteWithQueue(by owner.Owner, group, queue string) *Refusal {
	change := GroupChange{Group: group}
	for name := range r.image.GroupConfigs(group) {
		if group != queue && name != metadata.ShareFilterPrefix+queue {
			change.Removed = append(change.Removed, name)
		}
	}
	return cmp.Or(r.DeleteGroup(by, group), r.mayFilter(by, &change))
}

// mayChange refuses to change or delete a group that decides what a queue keeps, unless the caller
// may read that queue or run op on it. A group with the name of a queue belongs to that queue,
// whatever else it subscribes to.
func (r *Rule) mayChange(by owner.Owner, group string, op kmsg.ACLOperation) *Refusal {
	queues := []string{group}
	if !r.isQueue(group) {
		queues = r.heldTopics(group)
	}
	for _, queue := range queues {
		if r.isQueue(queue) && r.accessLevel(by, queue) == noAccess && !r.may(by, op, queue) && r.Keeps(group, queue) {
			return refusef(read, queue, "Group %s decides what a queue keeps. To change the group needs READ or %s on that queue.", group, op)
		}
	}
	return nil
}

// heldTopics returns the topics on which a group has a hold with an owner, sorted.
func (r *Rule) heldTopics(group string) (topics []string) {
	for key := range r.image.Owners(group) {
		if key.Kind == owner.Hold {
			topics = append(topics, key.Topic)
		}
	}
	slices.Sort(topics)
	return topics
}

// ForeignTarget says whether the dead-letter topic of a group may belong to somebody else. Then
// commands about the group's queue must not create, change or delete it on the side.
//
// A topic with the usual name is the group's own. Another is if its owner named it, and
// mayManage it. An administrator who only adopts a route does not vouch for that.
func (r *Rule) ForeignTarget(group string) bool {
	target := r.route(group)
	source, usual := strings.CutSuffix(target, queueing.DeadLetterSuffix)
	if target == "" || usual && source == group {
		return false
	}
	if router, owned := r.image.Owners(group)[owner.TheRoute()]; owned && router.Founder == router.User &&
		!router.Deleted {
		return !r.mayManage(router, target)
	}
	return !usual || r.isQueue(group)
}

// mayManage says whether a user may do all that commands do with a dead-letter topic on the side:
// delete it, and set up the group of its name.
func (r *Rule) mayManage(o owner.Owner, topic string) bool {
	return r.may(o, remove, topic) && r.accessLevel(o, topic) != noAccess &&
		(o.Super || r.by.Decide(o.User, o.Host, alterConfigs, kmsg.ACLResourceTypeGroup, topic).Allowed)
}
