package amqp

import (
	"context"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/stats/queuestate"
)

// The controller deletes an unused queue that has x-expires or is routing.Queue.Spared. It knows the
// queue's AMQP consumers and declarations. The leaders of its partitions know all other use, and the
// controller asks them when its own time has passed. Each doubt postpones the deletion. See
// docs/internals/adr/0047-queue-state.md.

const (
	expiryInterval = 500 * time.Millisecond
	// answerTime is added to x-expires. It covers a client's way from an answer to its next step.
	answerTime = time.Second
	// maxExpiryGap is the longest time between two rounds of a process that was not paused.
	maxExpiryGap = 5 * time.Second
	// maxPostponement is the time that clients get to come back after a pause or a failure.
	maxPostponement = time.Minute
)

// expiry has the controller's times. Safe for concurrent use.
type expiry struct {
	mu     sync.Mutex           // guards the fields below
	image  *metadata.Image      // nil: this node is not the controller
	queues map[string]*expiring // by topic; the image's queues that can expire
	ran    time.Time            // when a round last ran
}

// expiring is a queue that can expire.
type expiring struct {
	entry   *routing.Queue
	topic   metadata.TopicID
	since   time.Time     // it may have been used until then
	deleted chan struct{} // closed when the deletion has ended; nil: none is under way
}

// lifetime returns for how long a queue must be unused.
func lifetime(q *routing.Queue) time.Duration {
	if q.Spared && (q.Expires() == 0 || q.Expires() > pollPause) {
		return pollPause + answerTime
	}
	return q.Expires() + answerTime
}

// postpone delays the deletion, because clients may have failed to reach the queue until now.
func (q *expiring) postpone(now time.Time) {
	q.noteUse(now.Add(-max(lifetime(q.entry)-maxPostponement, 0)))
}

func (q *expiring) noteUse(at time.Time) {
	if at.After(q.since) {
		q.since = at
	}
}

// expireQueues deletes the queues whose time has passed, until ctx ends.
func (s *Server) expireQueues(ctx context.Context) {
	timers.Every(ctx, expiryInterval, func() {
		image := s.Machine.Image()
		due := s.expiry.due(image, s.controller() == s.Peers.Node(), time.Now())
		if len(due) == 0 {
			return
		}
		options, asked := queuestate.Options{Use: true, Confirm: queuestate.ConfirmAll}, time.Now()
		states := s.States.Ask(ctx, image, options, due...)
		s.cleanUp(s.expiry.decide(due, states, asked, time.Now()))
		s.expiry.endDeletions(due)
	})
}

// controller returns the leader of the metadata, or raft.NoNode.
func (s *Server) controller() raft.NodeID {
	l, _ := s.Machine.WatchLeadership()
	if l.Leader == s.Peers.Node() && !l.Ready {
		return raft.NoNode
	}
	return l.Leader
}

// due returns the queues whose leaders must be asked. controls says whether this node is the controller.
func (e *expiry) due(image *metadata.Image, controls bool, now time.Time) (due []*metadata.Topic) {
	e.mu.Lock()
	defer e.mu.Unlock()
	paused := now.Sub(e.ran) > maxExpiryGap // then no client has reached this node
	if e.ran = now; !controls {
		e.image, e.queues = nil, nil
		return nil
	}
	e.follow(image, now)
	for topic, q := range e.queues {
		if image.Routing.InUse(topic) {
			q.noteUse(now)
		} else if paused {
			q.postpone(now)
		} else if now.Sub(q.since) >= lifetime(q.entry) {
			due = append(due, image.Topic(topic))
		}
	}
	return due
}

// follow collects the queues that can expire. The caller holds e.mu.
func (e *expiry) follow(image *metadata.Image, now time.Time) {
	if e.image == nil {
		e.image, e.queues = metadata.NewImage(), map[string]*expiring{}
	}
	changed, _ := metadata.ChangedNames(e.image, image)
	e.image = image
	for _, topic := range changed {
		entry := image.Routing.Queue(topic)
		if entry == nil || entry.Expires() == 0 && !entry.Spared {
			delete(e.queues, topic)
			continue
		}
		t, q := image.Topic(topic), e.queues[topic] // a declaration comes and goes with its topic
		if q == nil || q.topic != t.ID || q.entry.Used != entry.Used || lifetime(q.entry) != lifetime(entry) {
			q = &expiring{topic: t.ID, since: now}
		}
		q.entry, e.queues[t.Name] = entry, q
	}
}

// decide returns the deletions that the leaders' answers prove to be due. The leaders were asked at a
// time. Call endDeletions after the operations.
func (e *expiry) decide(
	due []*metadata.Topic, states []queuestate.Queue, asked, now time.Time,
) (ops []routing.Operation) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for i, t := range due {
		q, state := e.queues[t.Name], states[i]
		if !state.Known || now.Sub(asked) > maxExpiryGap {
			q.postpone(now)
			continue
		}
		q.noteUse(now.Add(-state.Idle.All))
		needed := lifetime(q.entry)
		if state.Group == "" { // its client may still be declaring it
			needed += queue.DefaultPatience
		}
		if now.Sub(q.since) >= needed && !awaitsDeadLetters(q.entry, state) {
			q.deleted = make(chan struct{})
			ops = append(ops, routing.Operation{Verb: routing.Expire, Entry: q.entry})
		}
	}
	return ops
}

// awaitsDeadLetters says whether a queue must stay until its dead letters are written. Programs delay
// messages with a queue whose x-expires is little more than its time to live.
func awaitsDeadLetters(q *routing.Queue, state queuestate.Queue) bool {
	_, _, routes := q.DeadLetterExchange()
	return routes && !q.IsExclusive() &&
		(state.DeadLettering > 0 || state.Ready+state.Delayed > 0 && q.OutlivesMessages())
}

func (e *expiry) endDeletions(due []*metadata.Topic) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, t := range due {
		if q := e.queues[t.Name]; q.deleted != nil {
			close(q.deleted)
			q.deleted = nil
		}
	}
}

// serveRenewal answers with a version of the metadata that has the deletion, if the renewal came too late.
// So a client never gets declare-ok for a queue that is about to go.
func (s *Server) serveRenewal(ctx context.Context, _ raft.NodeID, topic renewal) (renewed, error) {
	err := s.expiry.renew(ctx, string(topic))
	return renewed(s.Machine.Image().Version), err
}

// renew starts a queue's time anew. If it comes too late, it returns after the deletion.
func (e *expiry) renew(ctx context.Context, topic string) error {
	var deleted chan struct{}
	e.mu.Lock()
	if q := e.queues[topic]; q != nil {
		q.since, deleted = time.Now(), q.deleted
	}
	e.mu.Unlock()
	if deleted != nil {
		select {
		case <-deleted:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// renew tells the controller that a client has declared a queue. The queue may be gone afterwards.
func (c *conn) renew(name routing.Name) *amqp.Error {
	s := c.server
	q := s.state().Queue(name.Topic())
	if q.Expires() == 0 {
		return nil
	}
	var err error
	timers.FollowLeader(c.alive, queue.DefaultPatience, func() bool {
		err = s.sendRenewal(c.alive, name.Topic())
		return err != nil
	})
	return queueError(name, err)
}

func (s *Server) sendRenewal(ctx context.Context, topic string) error {
	controller := s.controller()
	if controller == raft.NoNode {
		return peer.ErrNotKnown
	}
	version, err := peer.Call(ctx, s.Peers, controller, renewalService, renewal(topic))
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, maxExpiryGap)
		defer cancel()
		_, err = s.Machine.WaitVersion(ctx, uint64(version))
	}
	return err
}

const renewalService peer.Service[renewal, renewed] = peer.Renewal

// renewal names the topic of a queue.
type renewal string

// Fields implements wire.Message.
func (r *renewal) Fields(f *wire.Fields) {
	f.Version(1)
	f.Str((*string)(r))
}

// renewed is a version of the metadata.
type renewed uint64

// Fields implements wire.Message.
func (r *renewed) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Uint(f, r)
}
