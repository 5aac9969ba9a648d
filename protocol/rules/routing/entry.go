package routing

import (
	"encoding/binary"
	"strings"

	"balsa/internal/wire"
	"balsa/protocol/acl"
	"balsa/protocol/amqp"
)

// Entry is an *Exchange, a *Queue, a *Binding, a *Consumer, a *Policy or a *QuorumDefault. An entry in a
// Topology never changes.
type Entry interface {
	wire.Message
	key() key
	owner() Owner
	withOwner(Owner) Entry
}

// Owner is the user with whose rights the broker routes (docs/internals/adr/0022-owners.md). The zero value
// is no owner, which restricts nothing.
type Owner struct {
	User    acl.Principal
	Host    string
	Super   bool // the user was a super user, and keeps all rights
	Deleted bool
}

// Process is one run of a broker.
type Process struct {
	Node        int32
	Incarnation [16]byte
}

// Holder is a connection or a consumer, which ends with its process at the latest. The zero value
// is none.
type Holder struct {
	Process Process
	Number  uint64
}

// The types of exchanges.
const (
	Direct  = "direct"
	Fanout  = "fanout"
	Topic   = "topic"
	Headers = "headers"
	// Delayed follows the header x-delay, and routes as its argument x-delayed-type says.
	Delayed = "x-delayed-message"
)

// Exchange routes messages by its bindings.
type Exchange struct {
	Name                          Name
	Type                          string
	Durable, AutoDelete, Internal bool
	Arguments                     amqp.Table
	// Policy has further arguments, which an operator has set. Clients need not repeat them.
	Policy  amqp.Table
	Applied Applied
	Owner   Owner // for the alternate exchange
}

// Queue is the declaration of a queue. A queue that another front end has created has none.
type Queue struct {
	Name                Name
	Durable, AutoDelete bool
	Exclusive           Holder // the only connection that may use it
	Arguments           amqp.Table
	Policy              amqp.Table // as that of an Exchange
	Applied             Applied
	// Altered has the values that somebody has set in the configs of Settings, as strings by config.
	Altered amqp.Table
	Owner   Owner // for the dead-letter exchange
	// Used is the version of the metadata at the last Use or Leave.
	Used uint64
	// Spared says that this auto-delete queue has outlasted its last consumer, by the verb Leave. It
	// expires when its other workers have gone, unless a client declares it or consumes it again.
	Spared bool
}

// Binding routes from an exchange to a queue, a stream or an exchange in the same virtual host.
type Binding struct {
	Source      Name
	Destination string
	ToExchange  bool
	Key         string
	Arguments   amqp.Table
	Owner       Owner
	// Previous was the owner before. Its rights suffice too, so a user who repeats the binding does not
	// end it by leaving.
	Previous Owner
}

// Consumer is a subscription to a queue.
type Consumer struct {
	Queue     Name
	ID        Holder
	Exclusive bool
	Rank      uint64 // the consumer with the lowest rank is the single active one; see AskRank
	Owner     Owner  // for whom it counts in the limits
}

// Target returns the name of the destination.
func (b *Binding) Target() Name { return b.Source.Sibling(b.Destination) }

// key is the position of an entry in the tree of a Topology. It is a kind and some strings, each
// with its length. So the key of a name is a prefix of just the keys that belong to that name.
type key []byte

// The kinds of keys. The first six are stored in a Change.
const (
	exchangeKind   = 'e'
	queueKind      = 'q'
	bindingKind    = 'b'
	consumerKind   = 'c'
	policyKind     = 'p'
	defaultKind    = 'd'
	indexKind      = 'P' // the index of each host's policies
	toExchangeKind = 'E' // the index of bindings by destination
	toTopicKind    = 'T' // likewise
	hostKind       = 'h' // the virtual hosts in use
	sizeKind       = 's' // the sizes by user
)

func newKey(kind byte, first string) key { return append(make(key, 0, 96), kind).with(first) }

func (k key) with(s string) key { return append(binary.AppendUvarint(k, uint64(len(s))+1), s...) }

// end follows the last word of a binding key. No length is written as 0.
func (k key) end() key { return append(k, 0) }

// withWords adds the words of a routing key. They make the tree a trie for topic exchanges.
func (k key) withWords(routingKey string) key {
	for _, word := range words(routingKey) {
		k = k.with(word)
	}
	return k.end()
}

func words(routingKey string) []string {
	if routingKey == "" {
		return nil
	}
	return strings.Split(routingKey, ".")
}

func (n Name) key(kind byte) key { return newKey(kind, n.VHost).with(n.Name) }

func (e *Exchange) key() key { return e.Name.key(exchangeKind) }
func (q *Queue) key() key    { return newKey(queueKind, q.Name.Topic()) }

func (c *Consumer) key() key {
	return wire.Append(newKey(consumerKind, c.Queue.Topic()), &c.ID)
}

func (b *Binding) key() key {
	k := append(b.Source.key(bindingKind).withWords(b.Key), b.targetKey()...)
	return append(k, b.Arguments.Sorted().Encode()...)
}

func (b *Binding) targetKey() key {
	if b.ToExchange {
		return b.Target().key(toExchangeKind)
	}
	return newKey(toTopicKind, b.Target().Topic())
}

func (e *Exchange) owner() Owner { return e.Owner }
func (q *Queue) owner() Owner    { return q.Owner }
func (b *Binding) owner() Owner  { return b.Owner }
func (c *Consumer) owner() Owner { return c.Owner }

func (e *Exchange) withOwner(o Owner) Entry { return edited(e, func(e *Exchange) { e.Owner = o }) }
func (q *Queue) withOwner(o Owner) Entry    { return edited(q, func(q *Queue) { q.Owner = o }) }
func (b *Binding) withOwner(o Owner) Entry  { return edited(b, func(b *Binding) { b.Owner = o }) }
func (c *Consumer) withOwner(o Owner) Entry { return edited(c, func(c *Consumer) { c.Owner = o }) }

// edited returns a changed copy of an entry.
func edited[E any](entry *E, edit func(*E)) *E {
	next := *entry
	edit(&next)
	return &next
}
