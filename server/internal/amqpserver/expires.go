package amqpserver

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"balsa/internal/amqp"
	"balsa/internal/rules/routing"
	"balsa/internal/timers"
	"balsa/protocol/queue"
	"balsa/server/cluster"
)

// answerTime is the time that a client gets between the commit of a use and its next step.
const answerTime = time.Second

// lifetime returns how long after its last stored use a queue with x-expires is deleted.
func lifetime(q *routing.Queue) time.Duration {
	if q.Used == 0 {
		return q.Expires() + queue.DefaultPatience
	}
	return q.Expires() + useInterval(q) + answerTime
}

// useInterval is how often a node stores that a queue with x-expires is used.
func useInterval(q *routing.Queue) time.Duration { return min(q.Expires()/4, time.Minute) }

// use restarts the time of a queue's x-expires.
func (s *Server) use(name routing.Name) *amqp.Error {
	state, topic, now := s.state(), name.Topic(), time.Now()
	q := state.Queue(topic)
	if q.Expires() == 0 || state.InUse(topic) {
		return nil
	}
	if next, ok := s.uses.Load(topic); ok && q.Used != 0 && now.Before(next.(time.Time)) {
		return nil
	}
	err := s.do(nil, routing.Operation{Verb: routing.Use, Entry: q})
	if err == nil {
		s.uses.Store(topic, now.Add(useInterval(q)))
	}
	return err
}

// expireQueues deletes the queues whose x-expires has passed, while this node is the controller.
func (s *Server) expireQueues(ctx context.Context) {
	unused := map[*routing.Queue]time.Time{} // each use replaces the entry
	timers.Every(ctx, time.Second/2, func() {
		l, _ := s.Machine.WatchLeadership()
		image, before, now := s.Machine.Image(), unused, time.Now()
		unused = map[*routing.Queue]time.Time{}
		var ops []routing.Operation
		for q := range image.Routing.Queues() {
			if !l.Ready || int32(l.Leader) != s.Process.Node || q.Expires() == 0 || image.Routing.InUse(q.Name.Topic()) {
				continue
			}
			if unused[q] = cmp.Or(before[q], now); now.Sub(unused[q]) >= lifetime(q) {
				ops = append(ops, routing.Operation{Verb: routing.Expire, Entry: q})
			}
		}
		s.cleanUp(s.spareDeadLetters(image, ops))
	})
}

// A sweep asks up to maxAsked queues at once for their dead letters, for askTimeout in all.
const (
	maxAsked   = 32
	askTimeout = 2 * time.Second
)

// spareDeadLetters removes the operations that would expire a queue before its dead letters are
// written. Programs delay messages with a queue whose x-expires is little more than its time to live.
func (s *Server) spareDeadLetters(image *cluster.Image, ops []routing.Operation) []routing.Operation {
	ctx, cancel := context.WithTimeout(s.life, askTimeout)
	defer cancel()
	var asking errgroup.Group
	asking.SetLimit(maxAsked)
	for i, op := range ops {
		q, _ := op.Entry.(*routing.Queue)
		if _, _, routes := q.DeadLetterExchange(); !routes || q.IsExclusive() {
			continue
		}
		asking.Go(func() error {
			t := image.TopicsByName[q.Name.Topic()]
			state := s.Shares.Describe(ctx, t.Name, false, []cluster.TopicPartition{{Topic: t.ID}})[0]
			if state.Err != nil || state.DeadLettering > 0 || state.Lag > 0 && q.OutlivesMessages() {
				ops[i].Entry = nil
			}
			return nil
		})
	}
	_ = asking.Wait() // no function fails
	return slices.DeleteFunc(ops, func(op routing.Operation) bool { return op.Entry == nil })
}
