package flow

import (
	"strings"
	"sync"
	"time"

	"balsa/protocol/rules/routing"
)

// Kind is a kind of event that a share group counts. The numbers are sent to other brokers.
type Kind uint8

// Each delivery has one of the first four kinds. Only AMQP has other deliveries than Delivered.
const (
	Delivered Kind = iota
	DeliveredNoAck
	Got
	GotNoAck
	Redelivered
	Acknowledged // not after DeliveredNoAck or GotNoAck
	kinds
)

// marks has the mark of each kind of delivery. Replicas know a worker only by its member id, in
// which package push writes no capital letters.
var marks = [...]string{"", "N@", "G@", "H@"}

// Mark returns a member id with an @, marked for a kind of delivery.
func Mark(member string, k Kind) string {
	if k == Delivered {
		return member
	}
	return strings.Replace(member, "@", marks[k], 1)
}

// KindOf returns the kind of a member's deliveries.
func KindOf(member string) Kind {
	for k := DeliveredNoAck; k <= GotNoAck; k++ {
		if strings.Contains(member, marks[k]) {
			return k
		}
	}
	return Delivered
}

// Counts has a count for each Kind.
type Counts [kinds]routing.Count

// Add adds other counts.
func (c *Counts) Add(other Counts) {
	for k := range c {
		c[k] = c[k].Plus(other[k])
	}
}

// Deliveries returns the sum of all kinds of deliveries.
func (c *Counts) Deliveries() routing.Count {
	return c[Delivered].Plus(c[DeliveredNoAck]).Plus(c[Got]).Plus(c[GotNoAck])
}

// Counter counts the committed entries of one replica. Followers count too, so that a new leader knows
// the rates at once. Safe for concurrent use.
type Counter struct {
	mu        sync.Mutex // guards the fields below
	replaying bool
	published Meter
	groups    map[string]*[kinds]Meter // a group has no entry before its first delivery
}

// SetReplaying says whether the following entries are old, as while a replica catches up. Old entries
// count in the totals, but not in the rates.
func (c *Counter) SetReplaying(replaying bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.replaying = replaying
}

// add counts messages. The caller holds c.mu.
func (c *Counter) add(m *Meter, now time.Time, n int64) {
	if c.replaying {
		m.total += n
	} else {
		m.Add(now, n)
	}
}

// Publish counts new records.
func (c *Counter) Publish(now time.Time, n int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.add(&c.published, now, n)
}

// Count counts events of a group.
func (c *Counter) Count(group string, k Kind, now time.Time, n int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	meters := c.groups[group]
	if meters == nil {
		if c.groups == nil {
			c.groups = map[string]*[kinds]Meter{}
		}
		meters = new([kinds]Meter)
		c.groups[group] = meters
	}
	c.add(&meters[k], now, n)
}

// Forget removes the counts of a deleted group.
func (c *Counter) Forget(group string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.groups, group)
}

// Published returns the count of new records.
func (c *Counter) Published(now time.Time) routing.Count {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.published.Read(now)
}

// Of returns the counts of a group.
func (c *Counter) Of(group string, now time.Time) (counts Counts) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if meters := c.groups[group]; meters != nil {
		for k := range meters {
			counts[k] = meters[k].Read(now)
		}
	}
	return counts
}
