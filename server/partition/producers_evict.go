package partition

import (
	"maps"
	"slices"
	"time"

	"balsa/internal/timers"
	"balsa/protocol/rules/schedule"
)

// retrySweeps is timers.ProducerRetry in sweeps.
func (m *Manager) retrySweeps() int64 { return int64(timers.ProducerRetry / max(m.sweepInterval(), 1)) }

// counted returns the number of producers that count for the limit. A snapshot does not say how long
// they have been idle, so most cannot be evicted for retrySweeps. Meanwhile a quarter of them do not
// count, or a node that starts at its limit would refuse new producers.
func (t *producerTable) counted(retrySweeps int64) int {
	if t.sweeps > retrySweeps {
		return len(t.producers)
	}
	return len(t.producers) - min(t.restored, len(t.producers))/4
}

// makeRoom is bounds.Evictor.MakeRoom for one producer. The caller holds no lock of a partition.
func (m *Manager) makeRoom(user string) bool {
	m.evicting.Lock()
	defer m.evicting.Unlock()
	return m.evictor.MakeRoom(m.Now(), m.ledgers.producers, user, 1)
}

// makeRoomForAll follows each sweep. Followers admit no producers, so nothing else limits them.
func (m *Manager) makeRoomForAll() {
	for _, user := range m.ledgers.producers.Users() {
		m.makeRoom(user)
	}
}

// evictProducers is a bounds.EvictFunc for the replicas on this node. As with expiry, each replica
// decides alone. It forgets only producers that it would not need as a leader.
func (m *Manager) evictProducers(_ time.Time, user string, amount int64) (removed int64) {
	partitions := slices.DeleteFunc(m.Partitions(), func(p *Partition) bool {
		return p.accounts.producers.User() != user
	})
	retrySweeps := m.retrySweeps()
	ranks := map[int64]int64{} // the number of producers of each rank
	for _, p := range partitions {
		p.machine.evict(retrySweeps, func(rank int64) bool {
			ranks[rank]++
			return false
		})
	}
	last, ties := lastRank(ranks, amount)
	for _, p := range partitions {
		p.machine.evict(retrySweeps, func(rank int64) bool {
			if removed == amount || rank > last || rank == last && ties == 0 {
				return false
			}
			if removed++; rank == last {
				ties--
			}
			return true
		})
		p.countProducers()
	}
	return removed
}

// lastRank returns the highest rank among the n producers with the lowest ranks, and how many of them
// have it.
func lastRank(ranks map[int64]int64, n int64) (last, ties int64) {
	for _, rank := range slices.Sorted(maps.Keys(ranks)) {
		last, ties = rank, min(ranks[rank], n)
		if n -= ties; n == 0 {
			break
		}
	}
	return last, ties
}

// evict calls goes for each producer that may be forgotten, and forgets those for which it returns true.
func (m *machine) evict(retrySweeps int64, goes func(rank int64) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	t := m.producers
	maps.DeleteFunc(t.producers, func(id int64, p *producer) bool {
		rank, ok := p.evictionRank(t.sweeps-p.seen, retrySweeps)
		return ok && !schedule.IsProducer(id) && len(m.inFlight[id]) == 0 && goes(rank)
	})
}

// evictionRank says whether a producer that has been idle for some sweeps can no longer be retrying.
// The lowest ranks are evicted first: the producers that have been idle for the longest time, and then
// those with the oldest markers.
//
// A client ends a transaction only when it needs no more answers. A late batch of it must be
// verified, and the coordinator refuses it, unless the producer has begun another transaction in the
// same epoch. So a producer that is known to do that gets all of timers.ProducerRetry.
func (p *producer) evictionRank(idle, retrySweeps int64) (rank int64, ok bool) {
	switch {
	case p.open():
		return 0, false
	case idle > retrySweeps:
		return -idle, true
	case p.coordinatorEpoch != noCoordinator && !p.reusesEpoch:
		return time.UnixMilli(p.timestamp).Unix(), true
	}
	return 0, false
}
