package routing

import (
	"bytes"
	"cmp"
	"strings"
	"time"

	"balsa/internal/wire"
	"balsa/protocol/amqp"
	"balsa/protocol/kafkaerr"
)

// Verb is the action of an Operation on its entry. The numbers are sent to other brokers.
type Verb uint8

// The verbs. Each may be repeated without harm.
const (
	// Declare adds an entry, or checks that the existing one is equivalent. It replaces a Policy.
	Declare Verb = iota
	// Verify is Declare for a user who may not add the entry.
	Verify
	// Delete removes an entry, with all entries that depend on it. A missing entry is no error.
	Delete
	// DeleteUnused is Delete for an exchange without bindings, or a queue without consumers.
	DeleteUnused
	// SetPolicy is Declare, and also replaces the field Policy of an existing exchange or queue. That
	// holds until a stored policy applies.
	SetPolicy
	retiredVerb // its number is not used again
	// Expire deletes a temporary queue, unless it was used or declared anew since the entry was read.
	// Only brokers may send it.
	Expire
	// Adopt makes the user the only owner of an entry, unless that has changed since it was read.
	Adopt
	// Restore gives a topic that came from a backup the declaration that it had there. Its configs came
	// with it, so they change only as far as the policies have.
	Restore
	// Leave is Delete for a consumer whose auto-delete queue may have other workers: see Queue.Spared.
	Leave
)

// Lose is Delete for a consumer whose client has not left, as when its node has failed. A durable auto-delete
// queue stays.
const Lose = DeleteUnused

// Operation is a request to change the topology.
type Operation struct {
	Verb       Verb
	Entry      Entry
	Connection Holder // that asks; it matters for exclusive queues
}

// TopicKind says whether a topic is missing, a queue or a stream.
type TopicKind uint8

// The kinds of topics.
const (
	NoTopic TopicKind = iota
	QueueTopic
	StreamTopic
)

// State is the metadata that routing depends on.
type State struct {
	Topology

	Kind    func(topic string) TopicKind
	Version uint64
	// Config returns a config of a queue's topic, or of the group with its name. It may be nil.
	Config func(topic, name string) string
	// Restored says whether a topic came from a backup. It may be nil.
	Restored func(topic string) bool
	// Denied returns the names with a prefix for which an ACL denies something. It may be nil.
	Denied func(prefix string) []string
	// Granted says whether an ACL allows something on a prefix. It may be nil.
	Granted func(prefix string) bool
	// PlainPrefixes keeps Name.Hashed from new virtual hosts, beside a controller of the last release.
	PlainPrefixes bool
	// Matching sums up the time that the operations of one request spend on patterns. It may be nil.
	Matching *time.Duration
	deleted  *Policy // the policy that the operation deletes, or nil
}

// Plan is the effect of an Operation.
type Plan struct {
	Changes     []Change
	DeleteTopic string
	// Governed are the queues that are new, or whose policies may have changed. The controller gives
	// their topics and groups the configs that follow from After.
	Governed []*Queue
	After    Topology // with the Changes
}

// Empty says whether the operation changes nothing.
func (p Plan) Empty() bool { return len(p.Changes) == 0 && p.DeleteTopic == "" }

// planner builds a Plan. Its State has the changes so far.
type planner struct {
	State
	Plan
	Operation
}

// Decide returns the effect of an operation, or the reason to refuse it.
func (s State) Decide(op Operation) (Plan, *amqp.Error) {
	op.Entry = s.ResolveEntry(op.Entry)
	p := planner{State: s, Operation: op}
	var err *amqp.Error
	if op.Verb == Adopt {
		err = p.adopt()
		return p.Plan, err
	}
	if _, isQueue := op.Entry.(*Queue); op.Verb == Restore && !isQueue {
		return p.Plan, failed("only a queue can be restored")
	}
	switch e := op.Entry.(type) {
	case *Exchange:
		err = p.exchange(e)
	case *Queue:
		err = p.queue(e)
	case *Binding:
		err = p.binding(e)
	case *Consumer:
		err = p.consumer(e)
	case *Policy:
		err = p.policy(e)
	case *QuorumDefault:
		err = p.quorumDefault(e)
	}
	p.After = p.Topology
	return p.Plan, err
}

// TopicsDeleted returns the changes that remove all entries of some queues or streams.
func (t Topology) TopicsDeleted(topics []string) []Change {
	p := planner{State: State{Topology: t}}
	for _, topic := range topics {
		p.removeQueue(topic)
	}
	return p.Changes
}

// Reach refuses a queue or stream that does not exist, or that is exclusive to another connection.
func (s State) Reach(queue Name, connection Holder) *amqp.Error {
	topic := queue.Topic()
	if s.Kind(topic) == NoTopic {
		return NoQueue(queue)
	}
	if q := s.Queue(topic); q.IsExclusive() && q.Exclusive != connection {
		return locked(queue)
	}
	return nil
}

// reachAsQueue is Reach, and also refuses a plain topic that AMQP has not declared as a stream.
func (s State) reachAsQueue(queue Name, connection Holder) *amqp.Error {
	if topic := queue.Topic(); s.Kind(topic) == StreamTopic && !s.Queue(topic).IsStream() {
		return failed("%s is the topic %s: declare it with x-queue-type=stream, or delete it with `balsa topic delete`",
			queue.AsQueue(), topic)
	}
	return s.Reach(queue, connection)
}

// NoQueue returns the error for a queue that does not exist.
func NoQueue(n Name) *amqp.Error { return amqp.Errorf(amqp.NotFound, "no %s", n.AsQueue()) }

// IsExcluded says whether an exclusive queue or consumer has caused an error. err may be nil.
func IsExcluded(err *amqp.Error) bool {
	return err != nil &&
		(err.Code == amqp.ResourceLocked || err.Code == amqp.AccessRefused && kafkaerr.InExclusiveUse.In(err.Text))
}

// NoExchange returns the error for an exchange that does not exist.
func NoExchange(n Name) *amqp.Error { return amqp.Errorf(amqp.NotFound, "no %s", n.AsExchange()) }

// ErrDefaultExchange refuses to declare, delete or bind the exchange without a name.
var ErrDefaultExchange = amqp.Errorf(amqp.AccessRefused, "operation not permitted on the default exchange")

func (v Verb) deletes() bool { return v == Delete || v == DeleteUnused }

func (p *planner) change(c Change) {
	p.Changes, p.Topology = append(p.Changes, c), p.Apply(c)
}

// put stores an entry, unless the topology has an equal one.
func (p *planner) put(e Entry) {
	if old := at[Entry](p.Topology, e.key()); old == nil || !bytes.Equal(wire.Append(nil, old), wire.Append(nil, e)) {
		p.change(Change{Entry: e})
	}
}

// remove removes an entry, and says whether it was there.
func (p *planner) remove(e Entry) bool {
	found := p.Has(e)
	if found {
		p.change(Change{Entry: e, Removed: true})
	}
	return found
}

// successor returns the owner of an entry that is declared again. The latest user who declares its
// link takes over. So a program that gets a new user keeps its routes when the old user is deleted.
// A link to the default exchange keeps a living owner, because it reaches all of that user's queues.
func (p *planner) successor(entry Entry) Owner {
	current, next := entry.owner(), p.Entry.owner()
	link, declares := LinkOf(p.Entry)
	stored, _ := LinkOf(entry)
	if p.Verb == Verify || !declares || link.To != stored.To || current.Super {
		return current
	}
	if current.Deleted || next.User != current.User && link.To.Name != "" {
		return next
	}
	return current
}

func (p *planner) adopt() *amqp.Error {
	current := at[Entry](p.Topology, p.Entry.key())
	checked, _ := LinkOf(p.Entry) // the user's rights were checked for this link
	if stored, ok := LinkOf(current); !ok || stored.From != checked.From || stored.To != checked.To {
		return amqp.Errorf(amqp.NotFound, "the route from '%s' was changed or deleted", checked.From.Name)
	}
	next := current.withOwner(p.Entry.owner())
	if b, ok := next.(*Binding); ok {
		b.Previous = Owner{}
	}
	p.put(next)
	return nil
}

// redeclare gives an equivalent queue or exchange its next owner, and the settings of SetPolicy.
func (p *planner) redeclare(current Entry) *amqp.Error {
	_, _, settings, _ := governed(p.Entry)
	if p.Verb == SetPolicy && !bytes.Equal(fixedSettings(current).Sorted().Encode(), settings.Sorted().Encode()) {
		return p.putNew(withSettings(current, settings, Applied{}).withOwner(p.Entry.owner()))
	}
	p.put(current.withOwner(p.successor(current)))
	return nil
}

func (p *planner) exchange(e *Exchange) *amqp.Error {
	current, reserved := p.Exchange(e.Name), strings.HasPrefix(e.Name.Name, ReservedPrefix)
	switch {
	case e.Name.Name == "":
		return ErrDefaultExchange
	case p.Verb.deletes() && reserved:
		return amqp.Errorf(amqp.AccessRefused, "deletion of system %s not allowed", e.Name.AsExchange())
	case p.Verb == DeleteUnused && p.hasBelow(e.Name.key(bindingKind)):
		return failed("%s in use", e.Name.AsExchange())
	case p.Verb.deletes():
		p.removeExchange(e.Name)
		return nil
	case e.check() != nil:
		return e.check()
	case reserved && (current == nil || len(e.Policy) > 0):
		return amqp.Errorf(amqp.AccessRefused, "exchange name '%s' contains reserved prefix 'amq.*'", e.Name.Name)
	case current == nil && p.Verb == Verify:
		return NoExchange(e.Name)
	case current == nil:
		if err := p.checkPrefix(e.Name); err != nil {
			return err
		}
		return p.putNew(e)
	}
	if err := e.differsFrom(current); err != nil || reserved {
		return err
	}
	return p.redeclare(current)
}

func (p *planner) removeExchange(n Name) {
	p.remove(&Exchange{Name: n})
	for _, kind := range []byte{bindingKind, toExchangeKind} {
		for b := range below[*Binding](p.Topology, n.key(kind)) {
			p.unbind(b)
		}
	}
}

func (p *planner) queue(q *Queue) *amqp.Error {
	topic := q.Name.Topic()
	current := p.Queue(topic)
	switch p.Verb {
	case Restore:
		return p.restoreQueue(q, current)
	case Expire:
		unused := q.IsExclusive() || !p.InUse(topic)
		same := current != nil && current.Used == q.Used && current.Spared == q.Spared
		if same && current.Exclusive == q.Exclusive && unused {
			p.removeQueue(topic)
		}
	case Delete, DeleteUnused:
		if p.Kind(topic) == NoTopic {
			return nil
		}
		if err := p.reachAsQueue(q.Name, p.Connection); err != nil {
			return err
		}
		if p.Verb == DeleteUnused && p.InUse(topic) {
			return failed("%s in use", q.Name.AsQueue())
		}
		p.removeQueue(topic)
	default:
		return p.declareQueue(q, current)
	}
	return nil
}

func (p *planner) declareQueue(q, current *Queue) *amqp.Error {
	if p.Kind(q.Name.Topic()) == NoTopic && p.Verb != Verify {
		q = p.withDefaultType(q)
		if err := cmp.Or(q.check(), p.checkPrefix(q.Name), p.checkNamesake(q.Name)); err != nil {
			return err
		}
		return p.putNew(edited(q, func(q *Queue) { q.Used, q.Altered, q.Spared = 0, nil, false }))
	}
	reach, kind := p.reachAsQueue, q.kind()
	if q.IsStream() && p.Kind(q.Name.Topic()) == StreamTopic {
		reach = p.Reach
	} else if q.IsStream() {
		kind = classic
	}
	if err := reach(q.Name, p.Connection); err != nil {
		return err
	}
	if current == nil { // another front end has created the queue, so it would not follow a new argument
		if len(q.Policy) > 0 {
			return failed("%s takes no policy, because it was not declared over AMQP", q.Name.AsQueue())
		}
		plain := &Queue{Durable: q.Durable, Arguments: amqp.Table{}.With(ArgQueueType, kind)}
		if p.Config != nil {
			config := func(name string) string { return p.Config(q.Name.Topic(), name) }
			plain.Arguments = append(plain.Arguments, q.argumentsInEffect(config)...)
		}
		return cmp.Or(q.check(), q.differsFrom(plain))
	}
	err := cmp.Or(checkArguments(q.Name.AsQueue(), nil, q.Arguments), q.differsFrom(current),
		checkArguments(q.Name.AsQueue(), queueArguments, q.Policy))
	if err != nil {
		return err
	}
	return p.redeclare(p.revive(current))
}

// revive ends Queue.Spared, and returns the new entry. q may be nil.
func (p *planner) revive(q *Queue) *Queue {
	if q != nil && q.Spared {
		q = edited(q, func(q *Queue) { q.Spared = false })
		p.put(q)
	}
	return q
}

func (p *planner) removeQueue(topic string) {
	p.DeleteTopic = topic
	if q := p.Queue(topic); q != nil {
		p.remove(q)
	}
	for c := range p.ConsumersOf(topic) {
		p.remove(c)
	}
	for b := range p.BindingsTo(topic) {
		p.unbind(b)
	}
}

func (p *planner) binding(b *Binding) *amqp.Error {
	if b.Source.Name == "" || b.ToExchange && b.Destination == "" {
		return ErrDefaultExchange
	}
	var unreachable *amqp.Error
	if !b.ToExchange {
		unreachable = p.Reach(b.Target(), p.Connection)
	} else if p.Exchange(b.Target()) == nil {
		unreachable = NoExchange(b.Target())
	}
	if p.Verb.deletes() {
		if unreachable != nil && unreachable.Code != amqp.NotFound {
			return unreachable
		}
		p.unbind(b)
		return nil
	}
	source := p.Exchange(b.Source)
	if source == nil {
		return NoExchange(b.Source)
	}
	var rules []argumentRule
	if source.routesAs() == Headers {
		rules = []argumentRule{{ArgMatch, oneOf("all", "any", "all-with-x", "any-with-x")}}
	}
	if err := cmp.Or(unreachable, checkArguments("a binding", rules, b.Arguments)); err != nil {
		return err
	}
	switch current := at[*Binding](p.Topology, b.key()); {
	case current != nil:
		next := p.successor(current)
		if next != current.Owner && (next.User != current.Previous.User || current.Previous.Deleted) {
			p.put(edited(current, func(b *Binding) { b.Owner, b.Previous = next, b.Owner }))
		}
	case p.Verb == Verify:
		return amqp.Errorf(amqp.NotFound, "no binding of '%s' to %s", b.Destination, b.Source.AsExchange())
	default:
		if err := p.checkDelayedBinding(source, b); err != nil {
			return err
		}
		p.put(edited(b, func(b *Binding) { b.Previous = Owner{} }))
	}
	return nil
}

// unbind removes a binding. An auto-delete exchange goes with its last one.
func (p *planner) unbind(b *Binding) {
	if !p.remove(b) {
		return
	}
	if source := p.Exchange(b.Source); source != nil && source.AutoDelete && !p.hasBelow(b.Source.key(bindingKind)) {
		p.removeExchange(b.Source)
	}
}

func (p *planner) consumer(c *Consumer) *amqp.Error {
	topic := c.Queue.Topic()
	q := p.Queue(topic)
	if p.Verb == Leave || p.Verb.deletes() {
		switch {
		case !p.remove(c) || q == nil || !q.AutoDelete || p.InUse(topic) || p.Verb == Lose && q.Durable:
		case p.Verb == Leave:
			p.put(edited(q, func(q *Queue) { q.Spared, q.Used = true, p.Version }))
		default:
			p.removeQueue(topic)
		}
		return nil
	}
	if err := p.Reach(c.Queue, p.Connection); err != nil || p.Has(c) {
		return err
	}
	inUse := amqp.Errorf(amqp.AccessRefused, "%s", kafkaerr.InExclusiveUse.Text(c.Queue.AsQueue()+" in exclusive use"))
	if c.Exclusive && q.SingleActive() {
		return inUse
	}
	var arrival uint64
	for other := range p.ConsumersOf(topic) {
		if c.Exclusive || other.Exclusive {
			return inUse
		}
		if !q.SingleActive() {
			break // an exclusive consumer would be the only one
		}
		arrival = max(arrival, other.Rank&arrivalMask+1)
	}
	p.revive(q)
	p.put(edited(c, func(c *Consumer) { c.Rank = c.rankAt(q, arrival) }))
	return nil
}
