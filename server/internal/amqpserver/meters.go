package amqpserver

import (
	"maps"
	"sync"
	"time"

	"balsa/internal/rules/routing"
)

// tally has the numbers of an exchange or a queue. traffic.go names the positions.
type tally [7]int64

// meter counts with no timer: the first message of a period closes the period before it.
type meter struct {
	period                   int64
	total, current, previous tally
}

// periodAt numbers the periods by the wall clock, so that all nodes measure the same one.
func periodAt(now time.Time) int64 { return now.UnixNano() / int64(routing.RatePeriod) }

func (m *meter) advance(period int64) {
	switch period {
	case m.period:
		return
	case m.period + 1:
		m.previous = m.current
	default:
		m.previous = tally{}
	}
	m.period, m.current = period, tally{}
}

// reading is the state of a meter.
type reading [len(tally{})]routing.Count

// spareMeters is how many meters may be added beyond twice the living ones.
const spareMeters = 1024

// meters has a meter for each key that had a message. The meters of deleted things are removed when
// the map has doubled, so the metadata's limits bound it. Safe for concurrent use.
type meters[K comparable] struct {
	// living returns a test for the keys that exist now. It must not lock anything.
	living func() func(K) bool

	mu   sync.Mutex // guards the fields below
	all  map[K]*meter
	kept int // by the last prune
}

func (s *meters[K]) add(key K, now time.Time, n tally) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.all[key]
	if m == nil {
		if s.all == nil {
			s.all = map[K]*meter{}
		} else if len(s.all) >= 2*s.kept+spareMeters {
			s.prune()
		}
		m = new(meter)
		s.all[key] = m
	}
	m.advance(periodAt(now))
	for i := range n {
		m.total[i] += n[i]
		m.current[i] += n[i]
	}
}

// prune removes the meters of deleted things. The caller holds s.mu.
func (s *meters[K]) prune() {
	lives := s.living()
	maps.DeleteFunc(s.all, func(key K, _ *meter) bool { return !lives(key) })
	s.kept = len(s.all)
}

func (s *meters[K]) read(now time.Time) map[K]reading {
	s.mu.Lock()
	defer s.mu.Unlock()
	readings := make(map[K]reading, len(s.all))
	for key, m := range s.all {
		m.advance(periodAt(now))
		var r reading
		for i := range r {
			r[i] = routing.Count{Total: m.total[i], Recent: m.previous[i]}
		}
		readings[key] = r
	}
	return readings
}
