package ownership

import (
	"maps"
	"slices"
	"strings"

	"balsa/protocol"
	"balsa/protocol/rules/schedule"
	"balsa/server/metadata/owner"
)

// ScheduleBlocked returns the reason why a schedule may not send to its queue, or "" if it may.
func (r *Rule) ScheduleBlocked(queue, name string) string {
	if o, owned := r.image.Owners(queue)[owner.OfSchedule(name)]; owned && !r.may(o, write, queue) {
		return lacks(o, write, queue)
	}
	return ""
}

// schedulesOnly says whether a change sets or removes schedules, and nothing else. Such a change does
// not decide what the queue keeps.
func (c *GroupChange) schedulesOnly() bool {
	names := slices.AppendSeq(slices.Clone(c.Removed), maps.Keys(c.Set))
	other := func(name string) bool { return !strings.HasPrefix(name, schedule.ConfigPrefix) }
	return c.Adopt == "" && len(names) > 0 && !slices.ContainsFunc(names, other)
}

// maySchedule refuses to define or resume a schedule for a caller who may not write to its queue.
//
// A caller who sets a schedule becomes its owner. The controller sees to that if the definition is new
// or differs. taken has the other schedules: those that the caller sets with the same definition.
func (r *Rule) maySchedule(by owner.Owner, c *GroupChange) (taken []owner.Key, refused *Refusal) {
	for _, config := range slices.Sorted(maps.Keys(c.Set)) {
		name, ok := strings.CutPrefix(config, schedule.ConfigPrefix)
		if !ok {
			continue
		}
		asked, err := schedule.ParseRequest(c.Set[config])
		current, missing := schedule.Read(r.image.GroupConfigs(c.Group)[config])
		same := err == nil && (asked.Switch || missing == nil && asked.Equal(&current.Definition))
		switch writer := r.may(by, write, c.Group); {
		case !writer && (!same || current.Paused && !asked.Paused):
			return nil, refusef(write, c.Group, "A schedule sends with the rights of the user who made it. To set or resume one needs WRITE on topic %s.",
				c.Group)
		case writer && same && !asked.Switch && !c.Whole:
			taken = append(taken, owner.OfSchedule(name))
		}
	}
	return taken, nil
}

// ScheduleProblems returns the schedules that are not paused and have no owner, or one who may not
// write to their queue, or a former super user. It covers the whole cluster.
func (g *Registry) ScheduleProblems() []protocol.ScheduleProblem {
	r := g.Rule()
	var blocked, unchecked []protocol.ScheduleProblem
	for queue := range r.image.AllGroupConfigs() {
		configs := r.image.GroupConfigs(queue)
		for _, config := range slices.Sorted(maps.Keys(configs)) {
			name, ok := strings.CutPrefix(config, schedule.ConfigPrefix)
			if !ok {
				continue
			}
			o, owned := r.image.Owners(queue)[owner.OfSchedule(name)]
			p := protocol.ScheduleProblem{Queue: queue, Name: name, Reason: r.ScheduleBlocked(queue, name)}
			switch stored, _ := schedule.Read(configs[config]); {
			case stored.Paused:
			case p.Reason != "":
				blocked = append(blocked, p)
			case !owned:
				unchecked = append(unchecked, p)
			case o.Super && (o.Deleted || !slices.Contains(r.by.SuperUsers, o.User)):
				p.Former = o.User.String()
				unchecked = append(unchecked, p)
			}
		}
	}
	all := slices.Concat(blocked, unchecked)
	return all[:min(len(all), maxProblems)]
}
