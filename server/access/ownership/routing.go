package ownership

import (
	"balsa/protocol/acl"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata/owner"
)

// RoutingOwner is Caller for exchanges, bindings and declared queues. With a nil Registry they have
// no owner.
func (g *Registry) RoutingOwner(user acl.Principal, host string) routing.Owner {
	if g == nil {
		return routing.Owner{}
	}
	o := g.Caller(user, host)
	return routing.Owner{User: o.User, Host: o.Host, Super: o.Super}
}

// Allows says whether the broker may copy a message along a link now. A nil Registry allows all.
func (g *Registry) Allows(l routing.Link) bool {
	if g == nil || g.Rule().Dormant(l) == "" {
		return true
	}
	g.withheld.Add(1)
	return false
}

// Withheld returns how often Allows has said no. g may be nil.
func (g *Registry) Withheld() int64 {
	if g == nil {
		return 0
	}
	return g.withheld.Load()
}

// Dormant returns the reason why the broker may not copy messages along a link, or "" if it may.
func (r *Rule) Dormant(l routing.Link) string {
	reason := r.lacksOn(l, l.Owner)
	if reason != "" && l.Previous != (routing.Owner{}) && r.lacksOn(l, l.Previous) == "" {
		return ""
	}
	return reason
}

func (r *Rule) lacksOn(l routing.Link, user routing.Owner) string {
	o := owner.Owner{User: user.User, Host: user.Host, Super: user.Super, Deleted: user.Deleted}
	switch {
	case user == routing.Owner{} || o.Super:
	case !r.may(o, read, l.From.Topic()):
		return lacks(o, read, l.From.Topic())
	case l.To.Name != "" && !r.may(o, write, l.To.Topic()):
		return lacks(o, write, l.To.Topic())
	}
	return ""
}
