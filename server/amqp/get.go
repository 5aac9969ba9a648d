package amqp

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/server/queue/flow"
	"balsa/server/queue/push"
	"balsa/server/stats/queuestate"
)

// spinWait is how long a basic.get waits for a message, if the last one has just found the same queue
// empty. Programs that poll in a loop expect a message within a few attempts, and here it takes a commit.
const spinWait = 25 * time.Millisecond

// getter asks the partitions of one queue for a message, in turns. It implements push.Consumer. conn.mu
// guards its fields.
type getter struct {
	reader
	next    int       // the session that is asked first
	emptyAt time.Time // when the queue was last empty

	asked    *push.Session // nil: none
	answered chan struct{} // closed when it has answered
	got      *gotten
	needs    int         // bytes of output that a refused message has lacked
	refused  *amqp.Error // at a limit for which it does not wait
	err      error       // the last one of the session
}

var _ push.Consumer = (*getter)(nil)

// gotten is a message that waits for its basic.get-ok.
type gotten struct {
	*delivery
	content routing.Message
}

func (ch *channel) get(m *amqp.BasicGet) *amqp.Error {
	c := ch.conn
	name, refused := ch.openQueue(m.Queue)
	if refused = cmp.Or(refused, ch.server.refuseStream(name, "basic.get")); refused != nil {
		return refused
	}
	if q := ch.server.state().Queue(name.Topic()); q.Quorum() && q.SingleActive() {
		return amqp.Errorf(amqp.ResourceLocked, "cannot obtain access to locked %s. basic.get operations "+
			"are not supported by quorum queues with single active consumer", name.AsQueue())
	}
	if refused := c.checkGroup(name); refused != nil {
		return refused
	}
	c.keepLease()
	c.awaitOutput()
	kind := flow.Got
	if m.NoAck {
		kind = flow.GotNoAck
	}
	got, refused := ch.getFrom(name, kind)
	if got == nil {
		return ch.answer(refused, false, &amqp.BasicGetEmpty{})
	}
	waiting, refused := c.askLeaders(name, queuestate.ConfirmNone)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.countOutput(-len(got.content.Body))
	if refused == nil && !c.writable() {
		refused = amqp.Errorf(amqp.ConnectionForced, "the connection has ended")
	}
	if refused != nil {
		ch.startSettlements(settlement{got.delivery, queue.Return})
		return refused
	}
	c.sendContent(ch.number, &amqp.BasicGetOK{
		Tag: ch.track(got.delivery, m.NoAck), Redelivered: got.lock.DeliveryCount > 1,
		Exchange: got.content.Exchange, Key: got.content.Key, Messages: messageCount(waiting),
	}, &got.content)
	return nil
}

// getFrom returns the next message of a queue, or nil.
func (ch *channel) getFrom(name routing.Name, kind flow.Kind) (*gotten, *amqp.Error) {
	c := ch.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if ch.getter != nil && (ch.getter.queue != name || ch.getter.kind != kind) {
		ch.closeGetter()
	}
	if ch.getter == nil {
		ch.getter = &getter{reader: reader{channel: ch, queue: name, kind: kind}}
	}
	g, until := ch.getter, time.Now()
	if until.Sub(g.emptyAt) < spinWait {
		until = until.Add(spinWait)
	}
	for c.writable() {
		got, refused := g.askAll()
		if got != nil || refused != nil {
			return got, refused
		}
		if g.needs == 0 && !time.Now().Before(until) {
			break
		}
		for wait := true; wait && c.writable(); wait = g.needs > 0 && !c.hasOutputRoom(g.needs) {
			c.mu.Unlock()
			timers.Sleep(c.alive, spinWait/4)
			c.mu.Lock()
		}
	}
	g.emptyAt = time.Now()
	return nil, nil
}

// closeGetter ends the sessions of basic.get. The caller holds conn.mu.
func (ch *channel) closeGetter() {
	if ch.getter != nil {
		ch.getter.close()
		ch.getter = nil
	}
}

// askAll asks one partition after another until it has a message. It waits through a failover. The caller
// holds conn.mu, which askAll unlocks meanwhile.
func (g *getter) askAll() (got *gotten, refused *amqp.Error) {
	conn := g.channel.conn
	for begun := time.Now(); ; {
		image := conn.server.Machine.Image()
		if image.Topic(g.queue.Topic()) == nil {
			return nil, routing.NoQueue(g.queue)
		}
		if refused = g.open(image, g); refused != nil {
			return nil, refused
		}
		var unanswered error
		g.needs, g.refused = 0, nil
		for range g.sessions {
			s := g.sessions[g.next%len(g.sessions)]
			g.next++
			got, err := g.ask(s)
			if got != nil || g.needs > 0 || g.refused != nil {
				return got, g.refused
			}
			if err != nil && g.refusal(s, err) != nil {
				return nil, g.refusal(s, err)
			}
			if s.Topic.Name == s.Group {
				unanswered = cmp.Or(unanswered, err)
			}
		}
		if unanswered == nil || !conn.writable() {
			return nil, nil
		}
		if time.Since(begun) >= queue.DefaultPatience {
			return nil, amqp.Errorf(amqp.InternalError, "%s does not answer: %v", g.queue.AsQueue(), unanswered)
		}
	}
}

// ask asks one partition. It has neither a message nor an error if the partition is empty.
func (g *getter) ask(s *push.Session) (*gotten, error) {
	conn, answered := g.channel.conn, make(chan struct{})
	g.asked, g.answered, g.got, g.err = s, answered, nil, kerr.RequestTimedOut
	if s.Deleted() {
		g.asked = nil
		return nil, kerr.UnknownTopicID
	}
	s.Refresh()
	conn.mu.Unlock()
	ctx, cancel := context.WithTimeout(conn.alive, attachTimeout)
	select {
	case <-answered:
	case <-ctx.Done():
	}
	cancel()
	conn.mu.Lock()
	got := g.got
	g.asked, g.got = nil, nil
	return got, g.err
}

func (g *getter) endAsk(err error) {
	g.asked, g.err = nil, err
	close(g.answered)
}

// Demand implements push.Consumer.
func (g *getter) Demand(s *push.Session) push.Demand {
	if s != g.asked {
		return push.Demand{Once: true}
	}
	return push.Demand{Messages: 1, Once: true}
}

// Deliver implements push.Consumer. The message counts as output until it is sent.
func (g *getter) Deliver(from *push.Session, messages []push.Message) (taken int) {
	conn := g.channel.conn
	if from != g.asked {
		return 0
	}
	if g.endAsk(nil); len(messages) == 0 {
		return 0
	}
	m := &messages[0]
	if !conn.hasOutputRoom(len(m.Value)) {
		g.needs = len(m.Value) + 1
		g.refused = conn.refuseOversized(g.needs)
		return 0
	}
	if g.refused = conn.take(unackedBytes); g.refused != nil {
		return 0
	}
	rules := g.currentRules()
	g.got = &gotten{
		&delivery{from: from, lock: m.Lock, reader: &g.reader, sent: time.Now()},
		contentOf(m, g.queue, rules.quorum),
	}
	g.got.content.Body = slices.Clone(m.Value)
	conn.countOutput(len(m.Value))
	return 1
}

// Failed implements push.Consumer.
func (g *getter) Failed(from *push.Session, err error) {
	if from == g.asked {
		g.endAsk(err)
	}
}
