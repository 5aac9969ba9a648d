package amqp

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
	"balsa/server/queue/flow"
	"balsa/server/queue/push"
)

// reader has a session with each partition of a queue and of its subscriptions. It is the part that a
// consumer and basic.get have in common. conn.mu guards its fields that change.
type reader struct {
	channel  *channel
	queue    routing.Name
	kind     flow.Kind // of its deliveries
	priority int64
	timeout  time.Duration // of the consumer's own argument; 0: as the queue says

	sessions []*push.Session
	// subscribes says that the queue had subscriptions when open last ran. Then the sessions also depend on
	// other topics, and on ACLs.
	subscribes bool
	rules      deliveryRules
}

// deliveryRules are the settings of a queue in one version of the metadata.
type deliveryRules struct {
	version uint64
	quorum  bool
	timeout time.Duration // for an acknowledgement; 0: none
	plain   bool          // see isPlainExclusive
}

func (r *reader) currentRules() deliveryRules {
	s := r.channel.server
	if image := s.Machine.Image(); r.rules.version != image.Version {
		q := image.Routing.Queue(r.queue.Topic())
		r.rules = deliveryRules{
			image.Version, q.Quorum(), cmp.Or(r.timeout, q.ConsumerTimeout()), s.isPlainExclusive(image, q),
		}
	}
	return r.rules
}

// isPlainExclusive says whether a queue is exclusive, and has no setting of its own. Then no delivery and no
// publish depends on an acknowledgement, and the messages cannot return after a failure.
func (s *Server) isPlainExclusive(image *metadata.Image, q *routing.Queue) bool {
	if !q.IsExclusive() || len(q.Arguments)+len(q.Policy)+len(q.Altered) > 0 {
		return false
	}
	name := q.Name.Topic()
	topic, group := q.Configs()
	return maps.Equal(topic, image.Topic(name).Configs) && maps.Equal(group, image.GroupConfigs(name)) &&
		s.Resolver.ShareConfig(image, name, true).MaxLocks >= queueing.QueueMaxInFlight
}

// gathersAcks says whether the messages that a session delivers with no-ack may be accepted later. That halves
// the cost of a broadcast. from is nil for a stream.
func (r *reader) gathersAcks(from *push.Session) bool {
	return from != nil && from.Topic.Name == from.Group && r.currentRules().plain
}

// topicsOf returns a queue's own topic, and the topics of its subscriptions for which the client has a right.
func (c *conn) topicsOf(image *metadata.Image, own string, right kmsg.ACLOperation) (all []*metadata.Topic) {
	for name := range image.Subscriptions(own) {
		t := image.Topic(name)
		if t != nil && c.server.Rights(c.caller).May(right, kmsg.ACLResourceTypeTopic, name) {
			all = append(all, t)
		}
	}
	slices.SortFunc(all, func(a, b *metadata.Topic) int { return strings.Compare(a.Name, b.Name) })
	return append(all, image.Topic(own))
}

// open opens the sessions that an image asks for, and closes the others. The image has the queue. The
// caller holds conn.mu.
func (r *reader) open(image *metadata.Image, to push.Consumer) *amqp.Error {
	c := r.channel.conn
	topics := c.topicsOf(image, r.queue.Topic(), kmsg.ACLOperationRead)
	r.subscribes = slices.Collect(image.Subscriptions(r.queue.Topic())) != nil
	opened := make([]int, len(topics))
	r.sessions = slices.DeleteFunc(r.sessions, func(s *push.Session) bool {
		i := slices.IndexFunc(topics, func(t *metadata.Topic) bool { return t.ID == s.Topic.ID })
		if i >= 0 {
			opened[i]++
		} else {
			r.closeSession(s)
		}
		return i < 0
	})
	for i, t := range topics {
		for partition := opened[i]; partition < len(t.Partitions); partition++ {
			if err := c.take(sessionBytes); err != nil {
				return err
			}
			group := r.queue.Topic()
			r.sessions = append(r.sessions, c.server.Push.Open(push.SessionConfig{
				Topic: t, Partition: int32(partition), Group: group, Consumer: to, Mutex: &c.mu, Kind: r.kind,
				Queues: c.client.Queues,
				Profile: push.Profile{
					Caller: c.caller, Name: cmp.Or(c.name, c.product, c.caller.ClientID), Priority: r.priority,
					Successor: image.Routing.Queue(group).SingleActive(),
				},
			}))
		}
	}
	return nil
}

// close closes all sessions, and returns them. Their messages stay unacknowledged. The caller holds
// conn.mu.
func (r *reader) close() (closed []*push.Session) {
	closed, r.sessions = r.sessions, nil
	for _, s := range closed {
		r.closeSession(s)
	}
	return closed
}

func (r *reader) closeSession(s *push.Session) {
	s.Close()
	r.channel.leaveLine(s)
	r.channel.conn.free(sessionBytes)
}

// refresh tells the leaders that the demand may have grown. The caller holds conn.mu.
func (r *reader) refresh() {
	for _, s := range r.sessions {
		s.Refresh()
	}
}

// Lost implements push.Consumer.
func (r *reader) Lost(from *push.Session, locks []push.Lock) {
	lost := make(map[push.Lock]bool, len(locks))
	for _, l := range locks {
		lost[l] = true
	}
	unanswered := func(d *delivery) bool { return !d.done && d.from == from && lost[d.lock] }
	if slices.ContainsFunc(r.channel.unacked.list, unanswered) {
		r.channel.lose(from, errors.New("their locks have ended"))
	}
}

// refusal returns the error for the client if a leader's error will last, or else nil.
func (r *reader) refusal(from *push.Session, err error) *amqp.Error {
	switch {
	case errors.Is(err, kerr.GroupAuthorizationFailed), errors.Is(err, kerr.TopicAuthorizationFailed):
		return r.channel.conn.require(routing.ToConsume(r.queue)...) // the leader may not know a new right yet
	case queue.Temporary(err), isNotFound(err), errors.Is(err, kerr.GroupIDNotFound), from.Topic.Name != from.Group:
		return nil
	}
	return queueError(r.queue, err)
}

// attachTimeout bounds awaitLeaders, because a queue may be without a leader for long.
const attachTimeout = 2 * time.Second

// awaitLeaders waits until the leaders know of some sessions, or that they were closed. The caller holds
// conn.mu, which awaitLeaders unlocks meanwhile.
func (c *conn) awaitLeaders(sessions []*push.Session) {
	if len(sessions) == 0 {
		return
	}
	attached := make([]<-chan struct{}, len(sessions))
	for i, s := range sessions {
		attached[i] = s.Attached()
	}
	c.mu.Unlock()
	defer c.mu.Lock()
	ctx, cancel := context.WithTimeout(c.server.life, attachTimeout)
	defer cancel()
	for _, done := range attached {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}
