package push

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/stack"
	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/queue/delivery"
)

// A session that cannot attach pauses for a time that doubles.
const (
	firstPause   = 5 * time.Millisecond
	longestPause = 500 * time.Millisecond
)

// run calls the leader until it knows the session's state. The functions below it hold s.Mutex, except
// while they wait.
func (s *Session) run() {
	stack.Grow()
	s.Mutex.Lock()
	defer s.Mutex.Unlock()
	for pause := firstPause; !s.ended; {
		if s.closing && len(s.held) == 0 && s.closeBy.IsZero() {
			s.closeBy = time.Now().Add(lockTime)
		}
		switch {
		case s.isOver():
			s.finish()
		case !s.detached:
			if !s.sendUpdate() {
				s.running = false
				return
			}
		case s.attach():
			pause = firstPause
		default:
			s.unlocked(func() { timers.Sleep(s.service.life, pause) })
			pause = min(2*pause, longestPause)
		}
	}
}

// isOver says whether the session can end without telling the leader.
func (s *Session) isOver() bool {
	unneeded := !s.closeBy.IsZero() && (s.epoch == 0 || time.Now().After(s.closeBy))
	return unneeded || s.Deleted() || s.service.life.Err() != nil
}

func (s *Session) finish() {
	s.ended, s.closing = true, true
	s.detach()
	s.moveTo(nil)
	s.signalAttached()
	s.service.mu.Lock()
	defer s.service.mu.Unlock()
	delete(s.service.sessions, s.member)
}

func (s *Session) unlocked(wait func()) {
	s.Mutex.Unlock()
	defer s.Mutex.Lock()
	wait()
}

func (s *Session) leader() raft.Leadership { return s.service.Leader(s.Topic.ID, s.Partition) }

// nextUpdate returns the consumer's demand as a call. isNew is false if the leader knows it already.
func (s *Session) nextUpdate() (u update, isNew bool) {
	u.target = target{metadata.TopicPartition{Topic: s.Topic.ID, Partition: s.Partition}, s.Group}
	u.incarnation = incarnation{s.member, s.epoch}
	d := s.demand()
	if d.Once && d.Messages > 0 && !s.asking {
		u.ask, s.asking = int32(d.Messages), true
	}
	if isNew = u.ask > 0 || !d.Once && s.taken+int64(d.Messages) > s.granted.limit; isNew {
		u.grant = s.grant(d)
	}
	return u, isNew
}

// grant returns the next grant.
func (s *Session) grant(d Demand) grant {
	if s.granted = (grant{s.granted.number + 1, s.taken}); !d.Once {
		s.granted.limit += int64(d.Messages)
	}
	return s.granted
}

func (s *Session) call(ctx context.Context, node raft.NodeID, u update) (answer updated, err error) {
	s.unlocked(func() { answer, err = peer.Call(ctx, s.service.Peers, node, creditService, u) })
	if err == nil {
		err = answer.err
	}
	return answer, err
}

// sendUpdate returns false if the leader knows the demand and the acknowledgements already.
func (s *Session) sendUpdate() bool {
	var err error
	if len(s.acks.unsent) > 0 || s.acks.due {
		err = s.sendAcks(s.place.Load())
	} else if u, isNew := s.nextUpdate(); isNew {
		_, err = s.call(s.calls, s.place.Load().node, u)
	} else {
		return false
	}
	if err != nil {
		s.detach()
	}
	return true
}

// attach begins a new epoch. It returns false if it has failed.
func (s *Session) attach() bool {
	s.moveTo(nil)
	leader := s.leader()
	if leader.Leader == raft.NoNode {
		s.Consumer.Failed(s, kerr.LeaderNotAvailable)
		return false
	}
	s.epoch, s.epochAt, s.epochFrom = s.epoch+1, leader.Leader, time.Now()
	s.detached, s.taken, s.granted, s.asking = false, 0, grant{}, false
	s.acks.total, s.acks.due = 0, false
	u, _ := s.nextUpdate()
	u.attach = &attachment{
		term: leader.Epoch, Profile: s.Profile, closes: !s.closeBy.IsZero(),
		holding: delivery.Holding{Held: slices.Collect(maps.Keys(s.held)), Seen: slices.Clone(s.seen)},
	}
	answer, err := s.call(s.service.life, leader.Leader, u)
	if err != nil {
		s.detached = true
		s.recover(err)
		return false
	}
	s.seen = slices.Delete(s.seen, 0, len(u.attach.holding.Seen))
	if len(answer.lost) > 0 {
		s.Consumer.Lost(s, answer.lost)
	}
	if u.attach.closes {
		s.finish()
		return true
	}
	s.moveTo(&place{leader.Leader, answer.lease, s.epoch})
	if !s.detached {
		s.calls, s.interrupt = context.WithCancel(s.service.life)
		s.signalAttached()
	}
	return true
}

// recover handles the error of an attachment.
func (s *Session) recover(err error) {
	if errors.Is(err, kerr.GroupIDNotFound) {
		if len(s.held) > 0 { // the group was deleted
			s.Consumer.Lost(s, slices.Collect(maps.Keys(s.held)))
		}
		if !s.closeBy.IsZero() {
			s.finish()
		} else if !s.closing {
			s.unlocked(func() { err = s.subscribe() })
		}
	}
	if err != nil {
		s.Consumer.Failed(s, err)
	}
}

// subscribe gives the group a state on the partition. For another topic than the group's own queue, it
// does so only while the group reads some partition of it.
func (s *Session) subscribe() error {
	ctx, topic := s.service.life, s.Topic.Name
	if topic != s.Group {
		groups, err := s.Queues.Describe(ctx, s.Group)
		if err != nil {
			return err
		}
		if len(groups[s.Group][topic]) == 0 {
			return kerr.GroupIDNotFound
		}
	}
	return s.Queues.Subscribe(ctx, s.Group, topic)
}
