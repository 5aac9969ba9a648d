package ownership

import (
	"balsa/internal/rules/routing"
	"balsa/server/acl"
	"balsa/server/internal/owner"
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

// Allows says whether the broker may copy messages along a link now. A nil Registry allows all.
func (g *Registry) Allows(l routing.Link) bool { return g == nil || g.Rule().Dormant(l) == "" }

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
