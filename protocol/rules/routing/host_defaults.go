package routing

import (
	"fmt"

	"balsa/internal/wire"
	"balsa/protocol/amqp"
)

// QuorumDefault says that a virtual host has RabbitMQ's default_queue_type quorum. It needs the rights
// of a policy, because it chooses the policies of later queues.
type QuorumDefault struct {
	Name  Name // without a Name of its own
	Owner Owner
}

func (d *QuorumDefault) String() string {
	return fmt.Sprintf("the default queue type of vhost '%s'", d.Name.VHost)
}

func (d *QuorumDefault) key() key     { return newKey(defaultKind, d.Name.VHost) }
func (d *QuorumDefault) owner() Owner { return d.Owner }

func (d *QuorumDefault) withOwner(o Owner) Entry { return &QuorumDefault{d.Name, o} }

// Fields implements wire.Message.
func (d *QuorumDefault) Fields(f *wire.Fields) {
	nameFields(f, &d.Name.VHost)
	flagFields(f, &d.Name.Hashed)
	d.Owner.fields(f)
}

func (p *planner) quorumDefault(d *QuorumDefault) *amqp.Error {
	switch {
	case p.Verb.deletes():
		p.remove(d)
	case p.Verb != Declare:
		return failed("%s can only be set or deleted", d)
	case !p.Has(d):
		p.put(d)
	}
	return nil
}

// withDefaultType gives a new queue without a type that of its virtual host. As in RabbitMQ, a queue
// that cannot be a quorum queue stays classic.
func (t Topology) withDefaultType(q *Queue) *Queue {
	_, typed := q.Arguments.Get(ArgQueueType)
	if typed || !q.Durable || q.AutoDelete || q.IsExclusive() || !t.Has(&QuorumDefault{Name: q.Name}) {
		return q
	}
	return edited(q, func(q *Queue) { q.Arguments = q.Arguments.With(ArgQueueType, quorum) })
}
