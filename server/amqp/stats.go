package amqp

import (
	"sync/atomic"
	"time"

	"balsa/server/access"
)

type counters struct {
	published, unroutable, refused, delivered, acknowledged atomic.Int64

	fullDisks atomic.Int64 // outboxes that wait for disk space
}

// Stats counts the messages of this node's clients since its start.
type Stats struct {
	Published    int64
	Unroutable   int64 // returned or dropped
	Refused      int64 // not stored in all their queues
	Delivered    int64
	Acknowledged int64
}

// Stats returns the present counts.
func (s *Server) Stats() Stats {
	c := &s.counts
	return Stats{c.published.Load(), c.unroutable.Load(), c.refused.Load(), c.delivered.Load(), c.acknowledged.Load()}
}

// Connection describes an open connection.
type Connection struct {
	Caller        access.Caller
	Address       string // host:port of the client
	VHost         string
	Name, Product string // as the client gave them
	Since         time.Time
	Channels      int
	Consumers     []Consumer
	Unacked       int
	Blocked       bool // it waits for disk space
}

// Consumer describes a consumer of a Connection.
type Consumer struct {
	Tag, Topic string
	Number     uint64 // of its routing.Holder
}

// Connections returns the open connections, in no order.
func (s *Server) Connections() (all []Connection) {
	for _, c := range s.allConns() {
		c.mu.Lock()
		if c.opened {
			all = append(all, c.describe())
		}
		c.mu.Unlock()
	}
	return all
}

// describe describes an opened connection. The caller holds c.mu.
func (c *conn) describe() Connection {
	d := Connection{
		Caller: c.caller, Address: c.address(), VHost: c.vhost, Name: c.name, Product: c.product, Since: c.since,
		Channels: len(c.channels), Blocked: c.blockedBy > 0,
	}
	for _, ch := range c.channels {
		d.Unacked += ch.unacked.count
		for _, sub := range ch.consumers {
			d.Consumers = append(d.Consumers, Consumer{sub.tag, sub.entry.Queue.Topic(), sub.entry.ID.Number})
		}
	}
	return d
}
