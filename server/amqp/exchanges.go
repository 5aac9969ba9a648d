package amqp

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
)

// dispatchTopology runs the methods of exchanges, bindings and queues.
func (ch *channel) dispatchTopology(method amqp.Method) *amqp.Error {
	c := ch.conn
	switch m := method.(type) {
	case *amqp.ExchangeDeclare:
		return ch.answer(c.declareExchange(m), m.NoWait, &amqp.ExchangeDeclareOK{})
	case *amqp.ExchangeDelete:
		err := c.change(deletion(m.IfUnused), &routing.Exchange{Name: c.nameOf(m.Exchange)})
		return ch.answer(err, m.NoWait, &amqp.ExchangeDeleteOK{})
	case *amqp.ExchangeBind:
		return ch.answer(c.bind(routing.Declare, m.Bind, true), m.NoWait, &amqp.ExchangeBindOK{})
	case *amqp.ExchangeUnbind:
		return ch.answer(c.bind(routing.Delete, m.Bind, true), m.NoWait, &amqp.ExchangeUnbindOK{})
	case *amqp.QueueBind:
		return ch.answer(ch.bindQueue(routing.Declare, m.Bind), m.NoWait, &amqp.QueueBindOK{})
	case *amqp.QueueUnbind:
		b := amqp.Bind{Destination: m.Queue, Source: m.Exchange, Key: m.Key, Arguments: m.Arguments}
		return ch.answer(ch.bindQueue(routing.Delete, b), false, &amqp.QueueUnbindOK{})
	case *amqp.QueueDeclare:
		return ch.declareQueue(m)
	case *amqp.QueuePurge:
		return ch.purge(m)
	case *amqp.QueueDelete:
		return ch.deleteQueue(m)
	}
	return amqp.Errorf(amqp.CommandInvalid, "unimplemented method")
}

func deletion(ifUnused bool) routing.Verb {
	if ifUnused {
		return routing.DeleteUnused
	}
	return routing.Delete
}

func (c *conn) declareExchange(m *amqp.ExchangeDeclare) *amqp.Error {
	name := c.nameOf(m.Exchange)
	if name.Name == "" {
		return routing.ErrDefaultExchange
	}
	if m.AutoDelete {
		c.awaitExchangeSweep(name)
	}
	if !m.Passive {
		return c.change(routing.Declare, &routing.Exchange{
			Name: name, Type: m.Type, Durable: m.Durable, AutoDelete: m.AutoDelete, Internal: m.Internal,
			Arguments: m.Arguments,
		})
	}
	state, err := c.stateFor(routing.May(kmsg.ACLOperationDescribe, name))
	if err == nil && state.Exchange(name) == nil {
		return routing.NoExchange(name)
	}
	return err
}

// stateFor returns recent metadata, if the client has some rights by it.
func (c *conn) stateFor(needed ...routing.Right) (routing.State, *amqp.Error) {
	state, err := c.server.recentState()
	if err == nil {
		err = c.require(needed...)
	}
	return state, err
}

func (c *conn) bind(verb routing.Verb, m amqp.Bind, toExchange bool) *amqp.Error {
	return c.change(verb, &routing.Binding{
		Source: c.nameOf(m.Source), Destination: c.nameOf(m.Destination).Name, ToExchange: toExchange,
		Key: m.Key, Arguments: m.Arguments,
	})
}

func (ch *channel) bindQueue(verb routing.Verb, m amqp.Bind) *amqp.Error {
	name, err := ch.queueName(m.Destination)
	if err != nil {
		return err
	}
	if m.Destination == "" && m.Key == "" {
		m.Key = name.Name
	}
	m.Destination = name.Name
	return ch.conn.bind(verb, m, false)
}
