package routing

import (
	"iter"
	"slices"
	"strings"

	iradix "github.com/hashicorp/go-immutable-radix/v2"

	"balsa/internal/wire"
	"balsa/protocol/acl"
	"balsa/protocol/rules/bounds"
)

// Topology has the exchanges, bindings, declared queues, consumers and policies of a cluster. It is
// immutable, and a change shares nearly all memory with its predecessor. The zero value is empty. Two
// topologies that are == have the same entries.
type Topology struct{ tree *iradix.Tree[any] }

// Change adds, replaces or removes an entry.
type Change struct {
	Entry   Entry
	Removed bool
}

// Apply returns the topology after a change.
func (t Topology) Apply(c Change) Topology {
	if t.tree == nil {
		t.tree = iradix.New[any]()
	}
	if p, ok := c.Entry.(*Policy); ok {
		c.Entry = edited(p, func(p *Policy) { p.pattern = newPattern(p.Pattern) })
	}
	txn, keys := t.tree.Txn(), []key{c.Entry.key()}
	growth := 0
	if old, ok := txn.Get(keys[0]); ok {
		growth--
		addSize(txn, old.(Entry), -1)
		countInHost(txn, old.(Entry), -1)
	}
	if !c.Removed {
		growth++
		addSize(txn, c.Entry, 1)
		countInHost(txn, c.Entry, 1)
	}
	if p, ok := c.Entry.(*Policy); ok {
		renewIndex(txn, p, growth)
	}
	if b, ok := c.Entry.(*Binding); ok {
		keys = append(keys, append(b.targetKey(), keys[0]...))
	}
	for _, k := range keys {
		if c.Removed {
			txn.Delete(k)
		} else {
			txn.Insert(k, c.Entry)
		}
	}
	if t.tree = txn.CommitOnly(); t.tree.Len() == 0 {
		return Topology{}
	}
	return t
}

// Size is the memory of one user's entries, by estimate.
type Size struct {
	User  string // as in package bounds
	Bytes int64
}

// sizeOf estimates the nodes of the tree, and the decoded form of the entry.
func sizeOf(e Entry) Size {
	const nodeBytes, decodedRatio = 512, 6
	bytes := nodeBytes + decodedRatio*len(wire.Append(nil, e))
	if p, ok := e.(*Policy); ok {
		bytes += compiledRatio * (len(p.Pattern) + 1)
	}
	return Size{bounds.Caller(e.owner().User), int64(bytes)}
}

func addSize(txn *iradix.Txn[any], e Entry, sign int64) {
	size := sizeOf(e)
	size.Bytes *= sign
	k := newKey(sizeKind, size.User)
	if before, ok := txn.Get(k); ok {
		size.Bytes += before.(Size).Bytes
	}
	if size.Bytes == 0 {
		txn.Delete(k)
	} else {
		txn.Insert(k, size)
	}
}

// Sizes yields the size of each user's entries.
func (t Topology) Sizes() iter.Seq[Size] { return below[Size](t, key{sizeKind}) }

// Growth returns how much a change adds for the owner of its entry.
func (t Topology) Growth(c Change) Size {
	if c.Removed {
		return Size{}
	}
	size := sizeOf(c.Entry)
	if old := at[Entry](t, c.Entry.key()); old != nil && sizeOf(old).User == size.User {
		size.Bytes -= sizeOf(old).Bytes
	}
	return size
}

func at[V any](t Topology, k key) (value V) {
	if t.tree != nil {
		v, _ := t.tree.Get(k)
		value, _ = v.(V)
	}
	return value
}

// below yields the values whose keys have a prefix.
func below[V any](t Topology, prefix key) iter.Seq[V] {
	return func(yield func(V) bool) {
		if t.tree != nil {
			t.tree.Root().WalkPrefix(prefix, func(_ []byte, v any) (stop bool) { return !yield(v.(V)) })
		}
	}
}

func (t Topology) hasBelow(prefix key) bool {
	for range below[any](t, prefix) {
		return true
	}
	return false
}

// All yields all entries, in a fixed order: exchanges, queues, bindings, consumers, policies and defaults.
func (t Topology) All() iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for _, kind := range []byte{exchangeKind, queueKind, bindingKind, consumerKind, policyKind, defaultKind} {
			for e := range below[Entry](t, key{kind}) {
				if !yield(e) {
					return
				}
			}
		}
	}
}

// About yields the declarations of some topics with their policies, their bindings and their consumers.
// Without topics it is All.
func (t Topology) About(topics ...string) iter.Seq[Entry] {
	if len(topics) == 0 {
		return t.All()
	}
	var found []Entry
	seen := map[*Policy]bool{}
	for _, topic := range topics {
		if q := t.Queue(topic); q != nil {
			found = append(found, q)
			for _, p := range t.policiesOf(q) {
				if !seen[p] {
					found, seen[p] = append(found, p), true
				}
			}
		}
		found = slices.AppendSeq(found, below[Entry](t, newKey(toTopicKind, topic)))
		found = slices.AppendSeq(found, below[Entry](t, newKey(consumerKind, topic)))
	}
	return slices.Values(found)
}

// AboutExchange yields the declaration of an exchange with its policy, the bindings from it and to it, and
// the declarations of the bound queues. It may repeat an entry.
func (t Topology) AboutExchange(n Name) iter.Seq[Entry] {
	var found []Entry
	if e := at[*Exchange](t, n.key(exchangeKind)); e != nil {
		found = append(found, e)
		for _, p := range t.policiesOf(e) {
			found = append(found, p)
		}
	}
	var last *Queue
	for b := range t.BindingsFrom(n) {
		found = append(found, b)
		if q := t.Queue(b.Target().Topic()); q != nil && q != last && !b.ToExchange {
			found, last = append(found, q), q
		}
	}
	return slices.Values(slices.AppendSeq(found, below[Entry](t, n.key(toExchangeKind))))
}

// BindingsToExchange yields the bindings whose destination is an exchange.
func (t Topology) BindingsToExchange(n Name) iter.Seq[*Binding] {
	return below[*Binding](t, n.key(toExchangeKind))
}

// Exchanges yields the declared exchanges, without those that every virtual host has.
func (t Topology) Exchanges() iter.Seq[*Exchange] {
	return func(yield func(*Exchange) bool) {
		for e := range below[*Exchange](t, key{exchangeKind}) {
			if !isBuiltIn(e.Name) && !yield(e) {
				return
			}
		}
	}
}

// Queues yields the declared queues.
func (t Topology) Queues() iter.Seq[*Queue] { return below[*Queue](t, key{queueKind}) }

// Bindings yields all bindings.
func (t Topology) Bindings() iter.Seq[*Binding] { return below[*Binding](t, key{bindingKind}) }

// Consumers yields all consumers.
func (t Topology) Consumers() iter.Seq[*Consumer] { return below[*Consumer](t, key{consumerKind}) }

// BindingsFrom yields the bindings whose source is an exchange.
func (t Topology) BindingsFrom(exchange Name) iter.Seq[*Binding] {
	return below[*Binding](t, exchange.key(bindingKind))
}

// BindingsTo yields the bindings whose destination is a queue or a stream.
func (t Topology) BindingsTo(topic string) iter.Seq[*Binding] {
	return below[*Binding](t, newKey(toTopicKind, topic))
}

// ConsumersOf yields the consumers of a queue.
func (t Topology) ConsumersOf(topic string) iter.Seq[*Consumer] {
	return below[*Consumer](t, newKey(consumerKind, topic))
}

// InUse says whether a queue has consumers.
func (t Topology) InUse(topic string) bool { return t.hasBelow(newKey(consumerKind, topic)) }

// Has says whether the topology has an entry with the identity of e.
func (t Topology) Has(e Entry) bool { return at[Entry](t, e.key()) != nil }

// Queue returns the declaration of a topic, or nil.
func (t Topology) Queue(topic string) *Queue { return at[*Queue](t, newKey(queueKind, topic)) }

// builtInExchanges are those with a name that every virtual host has. The topology stores one only
// while a policy gives it an alternate exchange.
var builtInExchanges = []struct{ name, kind string }{
	{"amq.direct", Direct},
	{"amq.fanout", Fanout},
	{"amq.topic", Topic},
	{"amq.headers", Headers},
	{"amq.match", Headers},
}

func isBuiltIn(exchange Name) bool { return strings.HasPrefix(exchange.Name, ReservedPrefix) }

// Exchange returns an exchange, or nil.
func (t Topology) Exchange(n Name) *Exchange {
	if n.Name == "" {
		return &Exchange{Name: n, Type: Direct, Durable: true}
	}
	if stored := at[*Exchange](t, n.key(exchangeKind)); stored != nil {
		return stored
	}
	for _, e := range builtInExchanges {
		if e.name == n.Name {
			return &Exchange{Name: n, Type: e.kind, Durable: true}
		}
	}
	return nil
}

// Active says whether a consumer gets messages. In a queue with x-single-active-consumer, only the
// one with the lowest rank does.
func (t Topology) Active(c *Consumer) bool {
	topic, stored := c.Queue.Topic(), at[*Consumer](t, c.key())
	if stored != nil && t.Queue(topic).SingleActive() {
		for other := range t.ConsumersOf(topic) { // unlike Oldest, it ends early for a waiting consumer
			if other.Rank < stored.Rank {
				return false
			}
		}
	}
	return stored != nil
}

// Oldest returns the consumer of a queue with the lowest rank, or nil if it has none.
func (t Topology) Oldest(topic string) (oldest *Consumer) {
	for c := range t.ConsumersOf(topic) {
		if oldest == nil || c.Rank < oldest.Rank {
			oldest = c
		}
	}
	return oldest
}

// Reserved says whether one consumer has a queue to itself: an exclusive one, or the single active one.
func (t Topology) Reserved(topic string) bool {
	for c := range t.ConsumersOf(topic) { // an exclusive consumer would be the only one
		return c.Exclusive || t.Queue(topic).SingleActive()
	}
	return false
}

// Disown returns the changes that mark deleted users wherever they are owners.
func (t Topology) Disown(deleted map[acl.Principal]bool) (changes []Change) {
	mark := func(o Owner) Owner {
		o.Deleted = o.Deleted || deleted[o.User] && !o.Super
		return o
	}
	for e := range t.All() {
		next := e
		if o := mark(e.owner()); o != e.owner() {
			next = e.withOwner(o)
		}
		if b, ok := next.(*Binding); ok && mark(b.Previous) != b.Previous {
			next = edited(b, func(b *Binding) { b.Previous = mark(b.Previous) })
		}
		if _, _, settings, applied := governed(next); mark(applied.Owner) != applied.Owner {
			applied.Owner = mark(applied.Owner)
			next = withSettings(next, settings, applied)
		}
		if next != e {
			changes = append(changes, Change{Entry: next})
		}
	}
	return changes
}
