package amqp

import (
	"cmp"
	"container/list"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
)

var publishID = amqp.IDOf(&amqp.BasicPublish{})

// publishing is a published message, until all its queues have answered.
type publishing struct {
	routing.Message

	channel   *channel
	bytes     int
	mandatory bool
	keys      []string
	route     routing.Route

	// Guarded by conn.mu:
	number   uint64 // among the publishes of its channel
	sequence uint64 // of its confirm; 0: it gets none
	element  *list.Element
	pending  int  // answers that it waits for
	copies   int  // that it has sent to queues
	routed   bool // some destination exists
	refused  bool // some destination lacks it
}

func (ch *channel) publish(m *amqp.BasicPublish, p *publishing) *amqp.Error {
	if m.Immediate {
		return amqp.Errorf(amqp.NotImplemented, "immediate=true")
	}
	p.Exchange, p.Key, p.mandatory = m.Exchange, m.Key, m.Mandatory
	if err := ch.conn.checkProperties(p, ch.replyAddress); err != nil {
		return err
	}
	if err := ch.server.route(&ch.conn.session, p); err != nil {
		return err
	}
	if ch.tx != nil {
		ch.deferPublish(p)
	} else if !ch.forwardLater(p) {
		ch.forward(p)
	}
	return nil
}

// checkProperties also sets p.keys. replyAddress is that of the channel for direct replies, or empty.
func (from *session) checkProperties(p *publishing, replyAddress string) (err *amqp.Error) {
	if user := p.Properties.Get(amqp.UserID); p.Properties.Has(amqp.UserID) && user != from.userName {
		return failed("user_id property set to '%s' but authenticated user was '%s'", user, from.userName)
	}
	if p.Properties.Get(amqp.ReplyTo) == replyQueue {
		if replyAddress == "" {
			return failed("fast reply consumer does not exist")
		}
		p.Properties.Set(amqp.ReplyTo, replyAddress)
	}
	p.keys, err = p.TakeKeys()
	return cmp.Or(err, p.Check())
}

// route checks the publisher's rights, and finds the queues of a message. A named exchange needs
// the right to write to it. The default exchange needs that right for each queue.
func (s *Server) route(from *session, p *publishing) (err *amqp.Error) {
	name := s.resolve(from.vhost, p.Exchange)
	if _, direct := requesterNode(&p.Message); direct {
		return nil
	}
	if s.Contact.Recent(s.life) != nil {
		return errIsolated
	}
	written := []string{p.Exchange}
	if p.Exchange == "" {
		written = p.keys
	}
	for _, resource := range written {
		needed := routing.May(kmsg.ACLOperationWrite, s.resolve(from.vhost, resource))
		if err := s.require(from, needed); err != nil {
			return err
		}
	}
	topology := s.Machine.Image().Routing
	exchange := topology.Exchange(name)
	if exchange == nil {
		return routing.NoExchange(name)
	}
	if exchange.Internal {
		return amqp.Errorf(amqp.AccessRefused, "cannot publish to internal %s", name.AsExchange())
	}
	if s.Owners != nil {
		err = s.routeByOwners(from, topology, exchange, p)
	} else {
		p.route, err = topology.Route(exchange, &p.Message, p.keys, nil)
	}
	if err == nil && p.IsDelayed(p.route) {
		return s.state().CheckDelay(name, p.route)
	}
	return err
}

// routeByOwners routes a message past dormant bindings. Those of other users must not stop the
// publisher, so they are only reported. Its own ones refuse the message: always if they are from a
// deleted user of its name, and otherwise if no queue gets it.
func (s *Server) routeByOwners(
	from *session, topology routing.Topology, exchange *routing.Exchange, p *publishing,
) *amqp.Error {
	missesOwn := false
	var unadopted *amqp.Error
	route, err := topology.Route(exchange, &p.Message, p.keys, func(l routing.Link) bool {
		allowed := s.Owners.Allows(l)
		if allowed || l.Owner.User != from.caller.Principal {
			return allowed
		}
		missesOwn = true
		if l.Owner.Deleted {
			unadopted = amqp.Errorf(amqp.AccessRefused, "the route from '%s' to '%s' belongs to a deleted user of "+
				"your name: see `balsa user adopt`", l.From.Name, l.To.Name)
		}
		return false
	})
	p.route, p.refused = route, missesOwn && len(route.Queues) == 0
	if route.Dormant != nil {
		s.notice("a binding routes nothing, because its owner lacks a right: see `balsa doctor`",
			"vhost", from.vhost, "exchange", route.Dormant.From.Name, "destination", route.Dormant.To.Name)
	}
	return cmp.Or(err, unadopted)
}

// forwardLater makes forward the channel's next command, if it would wait. The reader must go on,
// because acknowledgements on other channels may free the disk.
func (ch *channel) forwardLater(p *publishing) bool {
	c := ch.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.canSend(c.sending+p.bytes*max(len(p.route.Queues)-1, 0), p.bytes) {
		return false
	}
	c.countReserved(p.bytes)
	c.queued += p.bytes
	ch.commands = slices.Insert(ch.commands, 0, command{run: func() { ch.forward(p) }, bytes: p.bytes})
	return true
}

// forward hands a routed message to the outboxes of its queues.
func (ch *channel) forward(p *publishing) {
	c, s := ch.conn, ch.server
	s.counts.published.Add(1)
	image, record := s.Machine.Image(), p.Record(p.route)
	c.mu.Lock()
	defer c.mu.Unlock()
	ch.confirms.add(p)
	p.pending++ // so that no answer is the last one before the loop ends
	if _, direct := requesterNode(&p.Message); direct {
		c.beginSending(p.bytes)
		p.pending++
		ch.publishInOrder(nil, func() { s.replies.add(p.Key, p) })
	}
	for _, queue := range p.route.Queues {
		t := image.Topic(c.resolve(queue).Topic())
		if t == nil {
			continue
		}
		copied := p.copyFor(image, t, record)
		c.beginSending(p.bytes)
		p.pending++
		p.copies++
		ch.publishInOrder(t, func() { s.outboxes.add(outboxKey{c.client, t.Name}, outgoing{p, copied, queue}) })
	}
	p.answered()
	ch.flushConfirms()
}

// copyFor returns the record of the message with the headers that one queue needs.
func (p *publishing) copyFor(image *metadata.Image, t *metadata.Topic, record kgo.Record) *kgo.Record {
	level := ""
	if p.Properties.Has(amqp.Priority) {
		level = p.PriorityIn(image.Routing.Queue(t.Name), t.Configs)
	}
	return routing.WithPriority(record, level)
}
