package amqp

import (
	"math"
	"slices"

	"balsa/server/queue/push"
)

// Each session of a consumer offers its leader the consumer's whole credit, because an empty partition
// must not keep credit from the others. So the sessions that share a prefetch count may get more than
// it allows. A session whose messages were refused then joins the channel's line. There the sessions
// ask for messages in turns, until their partitions are empty.

// unlimited is the credit without a prefetch count.
const unlimited = math.MaxUint16

// credit is a prefetch count, and the deliveries that use it.
type credit struct{ limit, used int }

func (c credit) left() int {
	if c.limit == 0 {
		return unlimited
	}
	return max(c.limit-c.used, 0)
}

// inLine is a session in the line of a channel.
type inLine struct {
	consumer *consumer
	session  *push.Session
}

// The callers of the functions below hold conn.mu.

// allowed returns how many messages the prefetch counts allow.
func (c *consumer) allowed() int {
	switch {
	case !c.active || c.stopped || c.needs > 0 || !c.channel.conn.writable():
		return 0
	case c.noAck:
		return unlimited
	}
	return min(c.credit.left(), c.channel.shared.left())
}

// Demand implements push.Consumer.
func (c *consumer) Demand(s *push.Session) push.Demand {
	n, o := c.allowed(), &c.channel.conn.output
	if n > 0 && o.unsent >= busyOutput {
		if o.stalled == nil {
			o.stalled = map[*consumer]struct{}{}
		}
		n, o.stalled[c] = 0, struct{}{}
	}
	at := c.channel.placeInLine(s)
	if at >= 0 && slices.ContainsFunc(c.channel.line[:at], func(w inLine) bool {
		return c.sharesCredit(w) && w.consumer.allowed() > 0
	}) {
		n = 0
	}
	return push.Demand{Messages: n, Once: at >= 0}
}

func (c *consumer) sharesCredit(w inLine) bool {
	return w.consumer == c || c.channel.shared.limit > 0 && !c.noAck
}

func (ch *channel) placeInLine(s *push.Session) int {
	return slices.IndexFunc(ch.line, func(w inLine) bool { return w.session == s })
}

// noteTurn updates the line after a session has offered some messages. short says that the credit did
// not suffice.
func (c *consumer) noteTurn(s *push.Session, offered, taken int, short bool) {
	ch := c.channel
	at := ch.placeInLine(s)
	if at >= 0 {
		defer ch.refreshLine(s)
		if offered > 0 && taken == 0 {
			return // it keeps its place
		}
		ch.line = slices.Delete(ch.line, at, at+1)
	}
	if offered > 0 && (short || slices.ContainsFunc(ch.line, c.sharesCredit)) {
		ch.line = append(ch.line, inLine{c, s})
	}
}

// leaveLine removes a session from the line, if it is there.
func (ch *channel) leaveLine(s *push.Session) {
	if at := ch.placeInLine(s); at >= 0 {
		ch.line = slices.Delete(ch.line, at, at+1)
		ch.refreshLine(s)
	}
}

// refreshLine lets the next sessions ask, after one has had its turn.
func (ch *channel) refreshLine(after *push.Session) {
	for _, w := range ch.line {
		if w.session != after {
			w.session.Refresh()
		}
	}
}

// refund returns the credit of some deliveries. c may be nil.
func (c *consumer) refund(n int) {
	if c == nil {
		return
	}
	ch := c.channel
	exhausted := ch.shared.left() == 0
	c.credit.used -= n
	if ch.shared.used -= n; exhausted {
		ch.refreshConsumers()
	} else {
		c.refresh()
	}
}

func (ch *channel) refreshConsumers() {
	for _, c := range ch.consumers {
		c.refresh()
	}
}
