package amqp

import (
	"cmp"
	"context"
	"strings"

	"balsa/internal/timers"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/server/access"
)

// operation is a change of the topology that waits for the controller.
type operation struct {
	routing.Operation

	result chan<- *amqp.Error
}

// do has the controller decide some operations, and returns the first error. client is nil for the
// broker's own. Concurrent calls share an entry of the metadata.
func (s *Server) do(client *Client, ops ...routing.Operation) (err *amqp.Error) {
	results := make(chan *amqp.Error, len(ops))
	for _, op := range ops {
		s.operations.add(client, operation{op, results})
	}
	for range ops {
		err = cmp.Or(err, <-results)
	}
	return err
}

// cleanUp removes consumers or temporary queues. If that fails, a later sweep removes them.
func (s *Server) cleanUp(ops []routing.Operation) {
	if len(ops) == 0 || s.Contact.Isolated() {
		return
	}
	s.sparePolledQueues(ops)
	if err := s.do(nil, ops...); err != nil && s.life.Err() == nil {
		s.notice("cannot remove AMQP consumers or temporary queues, will try again", "err", err)
	}
}

func (s *Server) decide(client *Client, batch []operation) {
	send, ops := s.Control, make([]routing.Operation, len(batch))
	if client != nil {
		send = client.Send
	}
	for i, op := range batch {
		ops[i] = op.Operation
	}
	// The clients of an isolated node go on elsewhere. A deletion that arrived after its return could
	// undo their later declarations.
	ctx, cancel := context.WithCancel(s.life)
	defer cancel()
	go timers.Every(ctx, contactInterval, func() {
		if s.Contact.Isolated() {
			cancel()
		}
	})
	results, err := routing.Do(ctx, send, ops...)
	for i, op := range batch {
		if i < len(results) {
			op.result <- results[i]
		} else {
			op.result <- routing.Failure(err)
		}
	}
}

// change runs an operation for the client. Programs repeat their declarations often, so this node
// answers by itself if nothing changes.
func (c *conn) change(verb routing.Verb, entry routing.Entry) *amqp.Error {
	op, needed, err := c.decide(verb, entry)
	if !needed {
		return err
	}
	if _, isConsumer := entry.(*routing.Consumer); isConsumer {
		return c.server.do(nil, op) // in one order with its removal
	}
	return c.server.do(c.client, op)
}

// decide checks an operation of the client by this node's metadata. needed says that it is allowed,
// and changes something.
func (c *conn) decide(verb routing.Verb, entry routing.Entry) (op routing.Operation, needed bool, _ *amqp.Error) {
	s := c.server
	state, err := s.recentState()
	if err != nil {
		return op, false, err
	}
	rights := s.Rights(c.caller)
	op, err = state.Authorize(routing.Operation{Verb: verb, Entry: entry, Connection: c.id},
		rights, s.Owners.RoutingOwner(c.caller.Principal, c.caller.Host))
	if err != nil {
		s.audit(&c.session, rights)
		return op, false, err
	}
	plan, err := state.Decide(op)
	return op, err == nil && !plan.Empty(), err
}

// require refuses a client that lacks one of some rights.
func (c *conn) require(needed ...routing.Right) *amqp.Error {
	return c.server.require(&c.session, needed...)
}

func (s *Server) require(from *session, needed ...routing.Right) *amqp.Error {
	rights := s.Rights(from.caller)
	if rights == nil {
		return nil
	}
	defer s.audit(from, rights)
	return routing.Require(rights, needed...)
}

func (s *Server) audit(from *session, rights *access.Rights) {
	for _, refused := range rights.Refused() {
		s.Audit.Refused(from.caller, "AMQP", refused.String())
	}
}

var lineEnds = strings.NewReplacer("\n", "", "\r", "")

// nameOf returns the name of a queue or an exchange. RabbitMQ drops line ends from names.
func (c *conn) nameOf(name string) routing.Name { return c.resolve(lineEnds.Replace(name)) }

// resolve returns a name in the client's virtual host.
func (c *conn) resolve(name string) routing.Name { return c.server.resolve(c.vhost, name) }

func (s *Server) resolve(vhost, name string) routing.Name {
	if !routing.NeedsHash(vhost) { // spares each publish the allocations of a State
		return routing.Name{VHost: vhost, Name: name}
	}
	return s.state().Resolve(vhost, name)
}
