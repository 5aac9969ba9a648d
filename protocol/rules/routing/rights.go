package routing

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/amqp"
)

// Rights are those of a user. *access.Rights implements them.
type Rights interface {
	May(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool
	MayCluster(op kmsg.ACLOperation) bool
	// Need is May, and notes a refusal for the audit log.
	Need(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool
}

// Right is an operation on a queue or an exchange. ACLs name both as topics, by Name.Topic.
type Right struct {
	Operation kmsg.ACLOperation
	On        Name
	Group     bool // on the share group of the queue
}

// May returns a Right on a queue or an exchange.
func May(op kmsg.ACLOperation, on Name) Right { return Right{Operation: op, On: on} }

// ToConsume returns the rights of a queue's worker.
func ToConsume(queue Name) []Right {
	return []Right{May(kmsg.ACLOperationRead, queue), {kmsg.ACLOperationRead, queue, true}}
}

func (r Right) resource() (kind kmsg.ACLResourceType, word string) {
	if r.Group {
		return kmsg.ACLResourceTypeGroup, "group"
	}
	return kmsg.ACLResourceTypeTopic, "topic"
}

// lacking returns the first right that a user does not have, or nil.
func lacking(user Rights, needed ...Right) *Right {
	for i, r := range needed {
		kind, _ := r.resource()
		createsAny := r.Operation == kmsg.ACLOperationCreate && user.MayCluster(r.Operation)
		if !createsAny && !user.May(r.Operation, kind, r.On.Topic()) {
			return &needed[i]
		}
	}
	return nil
}

// Require refuses a user who lacks one of some rights.
func Require(user Rights, needed ...Right) *amqp.Error {
	r := lacking(user, needed...)
	if r == nil {
		return nil
	}
	kind, _ := r.resource()
	user.Need(r.Operation, kind, r.On.Topic())
	return amqp.Errorf(amqp.AccessRefused, "access to '%s' in vhost '%s' refused: it needs %s",
		r.On.Name, r.On.VHost, r)
}

// RefuseAdoption returns the reason why a user may not Adopt an entry, or "".
func RefuseAdoption(entry Entry, user Rights) string {
	if p, ok := entry.(*Policy); ok {
		return State{}.lacksForPolicy(p, Declare, user.May)
	}
	if r := lacking(user, neededFor(Operation{Verb: Adopt, Entry: entry})...); r != nil {
		return "it needs " + r.String()
	}
	return ""
}

func (r Right) String() string {
	_, word := r.resource()
	return fmt.Sprintf("%s on %s %s", r.Operation, word, r.On.Topic())
}

// Authorize refuses an operation that a user may not run. Otherwise it returns the operation to
// decide, with the user as the entry's owner. Programs declare everything that they use, so a user
// who may see an existing entry may declare it again.
func (s State) Authorize(op Operation, user Rights, by Owner) (Operation, *amqp.Error) {
	if op.Verb == Restore && op.Entry.owner().Deleted { // the route stays dormant
		by.Super, by.Deleted = false, true
	}
	op.Entry = s.ResolveEntry(op.Entry).withOwner(by)
	if p, ok := op.Entry.(*Policy); ok {
		return op, s.authorizePolicy(p, op.Verb, user)
	}
	if d, ok := op.Entry.(*QuorumDefault); ok {
		if reason := s.lacksForPolicy(&Policy{Name: d.Name}, op.Verb, user.Need); reason != "" {
			return op, amqp.Errorf(amqp.AccessRefused, "access to %s refused: %s", d, reason)
		}
		return op, nil
	}
	needed, exists := neededFor(op), s.Has(op.Entry)
	switch e := op.Entry.(type) {
	case *Exchange:
		exists = s.Exchange(e.Name) != nil
	case *Queue:
		if exists = s.Kind(e.Name.Topic()) != NoTopic; e.IsStream() {
			needed = withoutGroup(needed)
		}
		if op.Verb == Restore { // it stores the queue as declared, whose route may be another
			if l, ok := LinkOf(AsDeclared(e)); ok && l.To.Name != "" {
				needed = append(needed, May(kmsg.ACLOperationWrite, l.To))
			}
		}
	case *Consumer:
		needed = s.ToRead(e.Queue)
	}
	repeats := exists && (op.Verb == Declare || op.Verb == Verify)
	if repeats && lacking(user, needed...) != nil && Visible(op.Entry, user) {
		op.Verb = Verify
		return op, nil
	}
	return op, Require(user, needed...)
}

// neededFor returns the rights for an operation. As in RabbitMQ, a route needs the rights to read
// its source and to write to its destination.
func neededFor(op Operation) (needed []Right) {
	manage := func(n Name) []Right {
		switch {
		case op.Verb.deletes():
			return []Right{May(kmsg.ACLOperationDelete, n)}
		case op.Verb == SetPolicy || op.Verb == Adopt || op.Verb == Restore:
			return []Right{May(kmsg.ACLOperationCreate, n), May(kmsg.ACLOperationAlterConfigs, n)}
		}
		return []Right{May(kmsg.ACLOperationCreate, n)}
	}
	switch e := op.Entry.(type) {
	case *Exchange:
		needed = manage(e.Name)
	case *Queue:
		if needed = manage(e.Name); !op.Verb.deletes() {
			needed = append(append(needed, ToConsume(e.Name)...), Right{kmsg.ACLOperationAlterConfigs, e.Name, true})
			needed = append(needed, May(kmsg.ACLOperationDescribe, e.Name),
				Right{kmsg.ACLOperationDescribe, e.Name, true})
		}
	case *Consumer:
		needed = ToConsume(e.Queue)
	}
	if l, ok := LinkOf(op.Entry); ok {
		needed = append(needed, May(kmsg.ACLOperationRead, l.From))
		if l.To.Name != "" {
			needed = append(needed, May(kmsg.ACLOperationWrite, l.To))
		}
	}
	return needed
}

// Link is a step on which the broker copies messages for an owner.
type Link struct {
	From, To Name
	Owner    Owner
	Previous Owner // see Binding
}

func (b *Binding) link() Link { return Link{b.Source, b.Target(), b.Owner, b.Previous} }

// LinkOf returns the link of a binding, an alternate exchange or a dead-letter exchange. To has no
// name if that is the default exchange, and each message names its queue.
func LinkOf(entry Entry) (_ Link, ok bool) {
	switch e := entry.(type) {
	case *Binding:
		return e.link(), true
	case *Exchange:
		to, ok := e.Alternate()
		return Link{From: e.Name, To: to, Owner: linkOwner(e)}, ok
	case *Queue:
		to, routingKey, ok := e.DeadLetterExchange()
		if to.Name == "" && routingKey != nil {
			to.Name = *routingKey
		}
		return Link{From: e.Name, To: to, Owner: linkOwner(e)}, ok
	}
	return Link{}, false
}

// LinkedByPolicy says whether the link of a queue or an exchange has no part that a client declared.
// Then it has the rights of the policy's owner, which no client can turn to a destination of its own.
func LinkedByPolicy(entry Entry) bool {
	declares := func(arguments amqp.Table, name string) bool {
		_, ok := arguments.Get(name)
		return ok
	}
	switch e := entry.(type) {
	case *Exchange:
		return e.Applied.Policy != "" && !declares(e.Arguments, ArgAlternate)
	case *Queue:
		return e.Applied.Policy != "" && !declares(e.Arguments, ArgDeadLetterExchange) &&
			!declares(e.Arguments, ArgDeadLetterKey)
	}
	return false
}

func linkOwner(entry Entry) Owner {
	if _, _, _, applied := governed(entry); LinkedByPolicy(entry) {
		return applied.Owner
	}
	return entry.owner()
}

// Visible says whether a user may see an entry.
func Visible(entry Entry, user Rights) bool {
	sees := func(n Name) bool { return lacking(user, May(kmsg.ACLOperationDescribe, n)) == nil }
	switch e := entry.(type) {
	case *Exchange:
		return sees(e.Name)
	case *Queue:
		return sees(e.Name)
	case *Binding:
		return sees(e.Source) && sees(e.Target())
	case *Consumer:
		return sees(e.Queue)
	case *QuorumDefault:
		return Visible(&Policy{Name: e.Name}, user)
	case *Policy:
		seesAll := sees(e.Name.Sibling("")) &&
			user.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, e.Name.TopicPrefix()+acl.Wildcard)
		return seesAll || user.MayCluster(kmsg.ACLOperationDescribeConfigs)
	}
	return false
}

// SeesTopic says whether a user may describe a topic. nil has all rights.
func SeesTopic(r Rights, topic string) bool {
	return r == nil || r.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, topic)
}

// SeesGroup is SeesTopic for a group.
func SeesGroup(r Rights, group string) bool {
	return r == nil || r.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, group)
}
