// Package owned has the messages with which a client asks for the things that the broker acts on with
// the rights of an owner (docs/internals/adr/0022-owners.md). They are tagged.Owned of DescribeCluster.
package owned

import (
	"fmt"

	"balsa/internal/wire"
	"balsa/protocol/rules/routing"
)

// Query chooses things. An empty field chooses all.
type Query struct {
	User    string // their owner's name, even of a deleted user
	Topic   string // see Thing.Topic
	Dormant bool   // only those without effect
	// OnlyBindings narrows the search to the bindings to Topic. It travels as tagged.OnlyBindings.
	OnlyBindings bool
	// Exchange narrows the search to the bindings of an exchange. It travels as tagged.Exchange.
	Exchange *routing.Name
}

// Fields implements wire.Message.
func (q *Query) Fields(f *wire.Fields) {
	f.Version(1)
	f.Str(&q.User)
	f.Str(&q.Topic)
	f.Bool(&q.Dormant)
}

// Matches says whether the query chooses a thing.
func (q *Query) Matches(t *Thing) bool {
	return (q.User == "" || q.User == t.Owner) && (q.Topic == "" || q.Topic == t.Topic) &&
		(!q.Dormant || t.Dormant != "")
}

// Kind is the type of a Thing. The numbers are sent to clients.
type Kind uint8

// The kinds of things.
const (
	Hold        Kind = iota // Group reads Topic
	DeadLetters             // the dead letters of Group go to Topic
	Schedule                // it has a Name, and sends to Topic
	Link                    // Entry routes messages of AMQP
	Policy                  // the policy Name of the virtual host Group routes to Topic
)

// Thing is something that has an owner.
type Thing struct {
	Kind  Kind
	Group string
	Topic string // of a Link: the destination of a binding, or else the source
	Name  string
	Entry routing.Entry

	Owner   string // the user's name; empty for a schedule without an owner
	Deleted bool   // that user was deleted
	Dormant string // why it has no effect; empty: it has
	Refusal string // why the client may not adopt it; empty: it may
}

// String names the thing for people.
func (t Thing) String() string {
	switch e := t.Entry.(type) {
	case *routing.Binding:
		return fmt.Sprintf("the binding of '%s' to %s with the key '%s'", e.Destination, e.Source.AsExchange(), e.Key)
	case *routing.Queue:
		return "the dead-letter exchange of " + e.Name.AsQueue()
	case *routing.Exchange:
		return "the alternate exchange of " + e.Name.AsExchange()
	}
	switch t.Kind {
	case DeadLetters:
		return fmt.Sprintf("the dead letters of group %s in %s", t.Group, t.Topic)
	case Policy:
		return fmt.Sprintf("policy '%s' in vhost '%s'", t.Name, t.Group)
	case Schedule:
		return fmt.Sprintf("schedule %s of queue %s", t.Name, t.Topic)
	default:
		return fmt.Sprintf("group %s of %s", t.Group, t.Topic)
	}
}

// Things answer a Query.
type Things []Thing

// Fields implements wire.Message.
func (all *Things) Fields(f *wire.Fields) {
	const leastBytes = 8
	f.Version(1)
	wire.List(f, (*[]Thing)(all), leastBytes, func(t *Thing) {
		wire.Byte(f, &t.Kind)
		for _, text := range []*string{&t.Group, &t.Topic, &t.Name, &t.Owner, &t.Dormant, &t.Refusal} {
			f.Str(text)
		}
		f.Bool(&t.Deleted)
		if t.Kind == Link {
			routing.EntryFields(f, &t.Entry)
		}
	})
}
