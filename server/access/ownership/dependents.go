package ownership

import (
	"fmt"
	"slices"
	"strings"

	"balsa/internal/safetext"
	"balsa/protocol/acl"
	"balsa/protocol/rules/owned"
	"balsa/server/metadata"
)

// CheckDeletion returns an error while a user owns something, or is the last worker with a right to it.
// Its groups and bindings would become dormant, and lose messages. A super user's things work without it.
func (g *Registry) CheckDeletion(image *metadata.Image, user acl.Principal) error {
	r := g.RuleAt(image)
	super := slices.Contains(r.by.SuperUsers, user)
	owns := func(t *owned.Thing) bool { return t.Owner == user.Name && !t.Deleted && !super }
	things := g.dependents(r, &Rule{image: r.image, by: r.by, configs: r.configs, deleted: user}, owns)
	if len(things) == 0 {
		return nil
	}
	return fmt.Errorf("the broker needs the rights of %s for %s: %s, or delete them; "+
		"a deleted group can count for another minute",
		user.Name, listThings(things), adoption(things))
}

// CheckACLs returns an error if something that works now would be dormant with other ACLs.
func (g *Registry) CheckACLs(image *metadata.Image, acls *acl.Set) error {
	r := g.RuleAt(image)
	after := &Rule{image: r.image, by: r.by, configs: r.configs}
	after.by.Bindings = acls
	things := g.dependents(r, after, func(*owned.Thing) bool { return false })
	if len(things) == 0 {
		return nil
	}
	return fmt.Errorf("this would take rights that the broker needs for %s, which could then lose messages. Give %s "+
		"other ACLs first or in the same request, or %s, or delete them. To revoke the rights all the same, "+
		"use --force, or deny them with Kafka's tools", listThings(things), things[0].Owner, adoption(things))
}

// AllowsEveryone reports whether an owner may use a name for which there is no ACL. g may be nil.
func (g *Registry) AllowsEveryone() bool { return g != nil && g.Rule().by.AllowIfNone }

// dependents returns the things that work by r and not by after, and those that also chooses. It leaves out
// the things of exclusive queues, which end with their connection. Both rules have the same image.
func (g *Registry) dependents(r, after *Rule, also func(*owned.Thing) bool) (found owned.Things) {
	later := slices.Collect(after.things)
	for i, t := range slices.Collect(r.things) {
		if r.image.Routing.Queue(t.Topic).IsExclusive() {
			continue
		}
		if (t.Dormant == "" && later[i].Dormant != "" || also(&t)) && !g.isGone(r, &t) {
			found = append(found, t)
		}
	}
	return found
}

// isGone says whether a thing belongs to a deleted group. The group's dead-letter topic stays among its
// configs, and the owner of its hold stays until a sweep. Before that, only its coordinator can tell.
func (g *Registry) isGone(r *Rule, t *owned.Thing) bool {
	held := func(topic string) bool {
		exists, err := g.config.Groups.Holds(t.Group, topic)
		return r.image.Topic(topic) != nil && (exists || err != nil)
	}
	switch t.Kind {
	case owned.Hold:
		return !held(t.Topic)
	case owned.DeadLetters:
		return !r.isQueue(t.Group) && !slices.ContainsFunc(r.heldTopics(t.Group), held)
	}
	return false
}

func listThings(things owned.Things) string {
	const most = 5
	var names []string
	for _, t := range things[:min(len(things), most)] {
		names = append(names, t.String())
	}
	if len(things) > most {
		names = append(names, fmt.Sprintf("and %d more", len(things)-most))
	}
	return strings.Join(names, ", ")
}

// adoption names the command that takes over the first of some things, and all others of its owner.
func adoption(things owned.Things) string {
	return "take them over with `balsa user adopt " + safetext.Arguments(things[0].Owner) + "`"
}
