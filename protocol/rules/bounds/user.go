package bounds

import "balsa/protocol/acl"

// Resource is a kind of thing that counts for a user by its name. The numbers are those of Kafka's
// ACLs.
type Resource int8

// The kinds of resources.
const (
	Topic           Resource = 2
	Group           Resource = 3
	TransactionalID Resource = 5
)

// UserOf returns the user for whom a resource counts, or "" if there is none.
func (g *Guard) UserOf(r Resource, name string) string {
	if g == nil || g.config.UserOf == nil {
		return ""
	}
	return g.config.UserOf(r, name)
}

// Caller returns the user for whom a connection or a call counts: "" without a login.
func Caller(p acl.Principal) string {
	if p == acl.Anonymous || p == (acl.Principal{}) {
		return ""
	}
	return p.String()
}

const queuePrefix = "queue "

// Queue returns a stand-in for the user of a queue that has none. Then room is kept for other
// queues.
func Queue(name string) string { return queuePrefix + name }
