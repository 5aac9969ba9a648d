package amqp

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/server/stats/queuestate"
)

// messageCount returns the ready messages of a queue, for a field of AMQP.
func messageCount(q queuestate.Queue) uint32 { return uint32(min(q.Ready, math.MaxUint32)) }

// askLeaders returns the state of a queue, as far as the client may see it. It waits
// through a failover.
func (c *conn) askLeaders(name routing.Name, confirm queuestate.Confirmation) (q queuestate.Queue, _ *amqp.Error) {
	s := c.server
	options := queuestate.Options{Confirm: confirm, Rights: s.Rights(c.caller)}
	exists := true
	timers.FollowLeader(c.alive, queue.DefaultPatience, func() bool {
		image := s.Machine.Image()
		t := image.Topic(name.Topic())
		if exists = t != nil; exists {
			q = s.States.Ask(s.life, image, options, t)[0]
		}
		return exists && !q.Known
	})
	switch {
	case !exists:
		return q, routing.NoQueue(name)
	case !q.Known:
		return q, queueError(name, kerr.LeaderNotAvailable)
	}
	return q, nil
}

// countDeclared counts the messages of a queue that a client declares again. The first declaration may
// be under way, or may have been interrupted. So it also makes sure that the queue has its group.
func (c *conn) countDeclared(name routing.Name) (uint32, *amqp.Error) {
	s, topic := c.server, name.Topic()
	q, err := c.askLeaders(name, queuestate.ConfirmOwn)
	if err != nil || s.state().Queue(topic) == nil || s.isStream(name) ||
		!routing.SeesGroup(s.Rights(c.caller), topic) {
		return messageCount(q), err
	}
	if q.Group == topic {
		s.listings.add(outboxKey{c.client, topic}, listing{})
	} else if err = c.subscribe(name); err != nil && err.Code == amqp.AccessRefused {
		err = nil // the client only looks at the queue
	}
	return messageCount(q), err
}
