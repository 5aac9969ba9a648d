package amqp

import (
	"maps"
	"sync"
	"time"

	"balsa/protocol/rules/routing"
	"balsa/server/queue/flow"
)

// tally has the numbers of an exchange or a stream. traffic.go names the positions.
type tally [4]int64

// reading has a count for each position.
type reading [len(tally{})]routing.Count

// spareMeters is how many meters may be added beyond twice the living ones.
const spareMeters = 1024

// meters has a meter for each key that had a message. The meters of deleted things are removed when
// the map has doubled, so the metadata's limits bound it. Safe for concurrent use.
type meters[K comparable] struct {
	// living returns a test for the keys that exist now. It must not lock anything.
	living func() func(K) bool

	mu   sync.Mutex // guards the fields below
	all  map[K]*[len(tally{})]flow.Meter
	kept int // by the last prune
}

func (s *meters[K]) add(key K, now time.Time, n tally) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.all[key]
	if m == nil {
		if s.all == nil {
			s.all = map[K]*[len(n)]flow.Meter{}
		} else if len(s.all) >= 2*s.kept+spareMeters {
			s.prune()
		}
		m = new([len(n)]flow.Meter)
		s.all[key] = m
	}
	for i := range n {
		if n[i] > 0 {
			m[i].Add(now, n[i])
		}
	}
}

// prune removes the meters of deleted things. The caller holds s.mu.
func (s *meters[K]) prune() {
	lives := s.living()
	maps.DeleteFunc(s.all, func(key K, _ *[len(tally{})]flow.Meter) bool { return !lives(key) })
	s.kept = len(s.all)
}

func (s *meters[K]) read(now time.Time) map[K]reading {
	s.mu.Lock()
	defer s.mu.Unlock()
	readings := make(map[K]reading, len(s.all))
	for key, m := range s.all {
		var r reading
		for i := range r {
			r[i] = m[i].Read(now)
		}
		readings[key] = r
	}
	return readings
}
