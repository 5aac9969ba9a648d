package ownership

import (
	"cmp"
	"slices"
	"strings"

	"balsa/protocol"
	"balsa/server/metadata/owner"
)

// maxProblems bounds the problems that one node reports.
const maxProblems = 1000

// Problems returns the holds and routes that have no owner, or whose owner has lost a right. It
// covers the groups that this node coordinates.
func (g *Registry) Problems() []protocol.OwnerProblem {
	var all []protocol.OwnerProblem
	g.config.Groups.EachHold(func(group, topic string, shared bool) {
		all = append(all, protocol.OwnerProblem{Group: group, Topic: topic, Shared: shared})
	})
	r := g.Rule()
	problems := []protocol.OwnerProblem{}
	for _, p := range all {
		if r.examine(&p); p.Kind != "" {
			problems = append(problems, p)
		}
	}
	slices.SortFunc(problems, func(a, b protocol.OwnerProblem) int { // those without an owner last
		return cmp.Or(strings.Compare(b.Reason, a.Reason), strings.Compare(a.Group, b.Group), strings.Compare(a.Topic, b.Topic))
	})
	return problems[:min(len(problems), maxProblems)]
}

// examine fills in what is wrong with a hold. Kind stays empty if nothing is.
func (r *Rule) examine(p *protocol.OwnerProblem) {
	var v owner.Verdict
	if p.Shared {
		v, p.DeadLetters = r.Verdict(p.Group, p.Topic), r.route(p.Group)
	}
	holder, held := r.image.Owners(p.Group)[owner.HoldOn(p.Topic)]
	_, routed := r.image.Owners(p.Group)[owner.TheRoute()]
	switch {
	case !r.isQueue(p.Topic) && p.DeadLetters == "": // the broker does nothing for the group
	case !r.Keeps(p.Group, p.Topic):
		p.Kind, p.Reason = protocol.OwnerEnded, lacks(holder, read, p.Topic)
	case v.Blocked != "":
		p.Kind, p.Reason = protocol.OwnerBlocked, v.Blocked
	case !held || !routed && p.DeadLetters != "":
		p.Kind = protocol.OwnerMissing
	}
}
