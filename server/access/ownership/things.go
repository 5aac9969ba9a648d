package ownership

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/owned"
	"balsa/protocol/rules/routing"
	"balsa/protocol/rules/schedule"
	"balsa/server/metadata/owner"
)

// Things returns the things that a query chooses and a caller may see. Whoever may delete users sees
// all of them.
func (r *Rule) Things(q owned.Query, by owner.Owner, rights routing.Rights) (found owned.Things) {
	things := r.things
	if q.OnlyBindings {
		things = r.bindingsAmong(r.image.Routing.About(q.Topic))
	} else if q.Exchange != nil {
		things = r.bindingsAmong(r.image.Routing.AboutExchange(*q.Exchange))
	}
	for t := range things {
		if q.Matches(&t) && (rights.MayCluster(kmsg.ACLOperationAlter) || isVisible(&t, rights)) {
			t.Refusal = r.refuseAdoption(&t, by, rights)
			found = append(found, t)
		}
	}
	return found
}

func isVisible(t *owned.Thing, rights routing.Rights) bool {
	if t.Entry != nil {
		return routing.Visible(t.Entry, rights)
	}
	return rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, t.Topic) &&
		rights.May(kmsg.ACLOperationDescribeConfigs, kmsg.ACLResourceTypeGroup, t.Group)
}

// things yields all things, in a fixed order.
func (r *Rule) things(yield func(owned.Thing) bool) {
	var groups []string
	for group := range r.image.AllOwners() {
		groups = append(groups, group)
	}
	for group := range r.image.AllGroupConfigs() {
		groups = append(groups, group)
	}
	slices.Sort(groups)
	for _, group := range slices.Compact(groups) {
		for _, t := range r.thingsOf(group) {
			if !yield(t) {
				return
			}
		}
	}
	for entry := range r.image.Routing.All() {
		if p, ok := entry.(*routing.Policy); ok && len(p.Links()) > 0 && !yield(r.thingOf(p)) {
			return
		}
		if t, ok := r.linkOf(entry); ok && !yield(t) {
			return
		}
	}
}

// bindingsAmong yields the things of the bindings among some entries.
func (r *Rule) bindingsAmong(entries iter.Seq[routing.Entry]) iter.Seq[owned.Thing] {
	return func(yield func(owned.Thing) bool) {
		for entry := range entries {
			if _, isBinding := entry.(*routing.Binding); !isBinding {
				continue
			}
			if t, ok := r.linkOf(entry); ok && !yield(t) {
				return
			}
		}
	}
}

// linkOf returns the thing of an entry that routes messages. ok is false for other entries.
func (r *Rule) linkOf(entry routing.Entry) (t owned.Thing, ok bool) {
	l, ok := routing.LinkOf(entry)
	if !ok || routing.LinkedByPolicy(entry) {
		return t, false
	}
	t = owned.Thing{Kind: owned.Link, Topic: l.From.Topic(), Entry: entry, Dormant: r.Dormant(l)}
	if _, isBinding := entry.(*routing.Binding); isBinding {
		t.Topic = l.To.Topic()
	}
	acting := l.Owner
	if t.Dormant == "" && r.lacksOn(l, acting) != "" {
		acting = l.Previous
	}
	t.Owner, t.Deleted = acting.User.Name, acting.Deleted
	return t, true
}

// thingOf returns a policy that has routes. It stands for the links that it gives to its entries.
func (r *Rule) thingOf(p *routing.Policy) owned.Thing {
	t := owned.Thing{
		Kind: owned.Policy, Group: p.Name.VHost, Name: p.Name.Name, Entry: p,
		Owner: p.Owner.User.Name, Deleted: p.Owner.Deleted,
	}
	for _, l := range p.Links() {
		t.Topic, t.Dormant = l.To.Topic(), cmp.Or(t.Dormant, r.Dormant(l))
	}
	return t
}

// thingsOf returns the holds, the route and the schedules of a group. It leaves out the holds for which
// the broker does nothing.
func (r *Rule) thingsOf(group string) (all []owned.Thing) {
	owners, target := r.image.Owners(group), r.route(group)
	add := func(key owner.Key, t owned.Thing) {
		t.Group, t.Owner, t.Deleted = group, owners[key].User.Name, owners[key].Deleted
		all = append(all, t)
	}
	blocked := ""
	for _, topic := range r.heldTopics(group) {
		if r.image.Topic(topic) == nil || !r.isQueue(topic) && target == "" {
			continue
		}
		t, key := owned.Thing{Kind: owned.Hold, Topic: topic}, owner.HoldOn(topic)
		if !r.Keeps(group, topic) {
			t.Dormant = lacks(owners[key], read, topic)
		}
		add(key, t)
		if r.Verdict(group, topic).Blocked != "" {
			blocked = "an owner lacks a right" // the reason may name a topic that the caller may not see
		}
	}
	if target != "" {
		add(owner.TheRoute(), owned.Thing{Kind: owned.DeadLetters, Topic: target, Dormant: blocked})
	}
	for _, config := range slices.Sorted(maps.Keys(r.image.GroupConfigs(group))) {
		if name, ok := strings.CutPrefix(config, schedule.ConfigPrefix); ok {
			t := owned.Thing{Kind: owned.Schedule, Topic: group, Name: name, Dormant: r.ScheduleBlocked(group, name)}
			add(owner.OfSchedule(name), t)
		}
	}
	return all
}

// refuseAdoption returns the reason why a caller may not become the owner of a thing, or "".
func (r *Rule) refuseAdoption(t *owned.Thing, by owner.Owner, rights routing.Rights) string {
	var refused *Refusal
	switch {
	case t.Entry != nil:
		return routing.RefuseAdoption(t.Entry, rights)
	case !rights.May(alterConfigs, kmsg.ACLResourceTypeGroup, t.Group):
		return fmt.Sprintf("it needs %s on group %s", alterConfigs, t.Group)
	case t.Kind == owned.Hold:
		_, refused = r.AlterGroup(by, &GroupChange{Group: t.Group, Adopt: t.Topic})
	case t.Kind == owned.DeadLetters:
		refused = cmp.Or(r.mayChange(by, t.Group, alterConfigs), r.mayRoute(by, t.Group, t.Topic))
	case !r.may(by, write, t.Topic):
		refused = &Refusal{Operation: write, Topic: t.Topic}
	}
	if refused == nil {
		return ""
	}
	return cmp.Or(refused.message, fmt.Sprintf("it needs %s on topic %s", refused.Operation, refused.Topic))
}
