package coordinator

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
)

// A coordinator that is cut off or paused may have a successor without knowing it. Its writes fail
// then, but an answer from its memory would be out of date. So the answers that can do harm wait
// until a majority has confirmed the leadership.

// confirm calls then with nil if the current term lasts and has had no successor until now, and
// otherwise with NOT_COORDINATOR. The caller holds s.mu, and has checked that there are leaders.
// then is called with s.mu held.
func (s *shard) confirm(then func(*kerr.Error)) {
	s.unconfirmed = append(s.unconfirmed, then)
	if !s.confirming {
		s.confirming = true
		s.tasks.Go(s.runConfirmations)
	}
}

// runConfirmations confirms the leadership until no caller waits. The callers that come during one
// round share the next: the answers to the current round may be older than their requests.
func (s *shard) runConfirmations() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.unconfirmed) > 0 { // stepDown empties it
		g, round, term, epoch := s.group, s.unconfirmed, s.term, log.Epoch(s.epoch)
		s.unconfirmed = nil
		s.mu.Unlock()
		err := g.ConfirmLeadership(term, epoch)
		s.mu.Lock()
		if err == nil {
			err = term.Err()
		}
		for _, then := range round {
			then(errorCode(err))
		}
	}
	s.confirming = false
}

// confirmUnwritten calls decide, and passes its answer to reply. An answer that comes before decide
// returns has needed no write, so it waits for confirm. If that fails, fail is called instead. The
// caller holds s.mu, and this node coordinates the shard.
func confirmUnwritten[T any](s *shard, reply func(T), fail func(*kerr.Error), decide func(reply func(T))) {
	returned := false // guarded by s.mu
	decide(func(answer T) {
		if returned {
			reply(answer)
			return
		}
		s.confirm(func(err *kerr.Error) {
			if err != nil {
				fail(err)
				return
			}
			reply(answer)
		})
	})
	returned = true
}
