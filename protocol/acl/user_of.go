package acl

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// UserOf returns the user for whom a topic, a group or a transactional id counts in the broker's
// limits. That is the user whose ACL has the highest rank for it. Several users of that rank count
// as one, named after all of them. It is "" if no ACL lets anybody add to the thing.
//
// The ACLs decide, not the creator: an administrator often creates the queues of all teams.
func (s *Set) UserOf(kind kmsg.ACLResourceType, name string) string {
	var users []string
	best := 1
	for group := range s.covering(kind, name) {
		for _, b := range group {
			switch r := rank(b); {
			case r > best:
				users, best = append(users[:0], b.Principal), r
			case r == best:
				users = append(users, b.Principal)
			}
		}
	}
	slices.Sort(users)
	return strings.Join(slices.Compact(users), ", ")
}

// rank says how much an ACL makes a thing that of its user; 0: not at all. An ACL with a name or a
// prefix outranks one for all names. After that, the right to configure outranks the right to use.
func rank(b Binding) (rank int) {
	switch op := b.Operation; {
	case !b.Allow:
		return 0
	case op == kmsg.ACLOperationAll, op == kmsg.ACLOperationAlterConfigs:
		rank = 2
	case op == kmsg.ACLOperationWrite, op == kmsg.ACLOperationCreate, op == kmsg.ACLOperationAlter,
		op == kmsg.ACLOperationRead && b.Type == kmsg.ACLResourceTypeGroup:
		rank = 1
	default:
		return 0
	}
	if b.Name != Wildcard || b.Pattern != kmsg.ACLResourcePatternTypeLiteral {
		rank += 2
	}
	return rank
}
