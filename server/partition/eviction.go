package partition

import (
	"sync/atomic"
	"time"

	"balsa/log"
	"balsa/raft"
)

const (
	// evictionStep is how many bytes are evicted at once. At least as many of the newest stay cached,
	// for the consumers that come after a change of leader.
	evictionStep = 4 << 20
	// cachedAfterRead is how long a replica evicts nothing after a client has read from it.
	cachedAfterRead = time.Minute
)

// eviction keeps the records of a follower out of the page cache. With three replicas they would take
// two thirds of it, and displace the records that consumers read from leaders.
type eviction struct {
	read atomic.Bool // a client has read since the last step

	// Only the state machine's goroutine uses the fields below.
	readAt     time.Time
	bytes      int64     // applied since the last step
	first, end log.Index // the entries of the last step; first is 0 if they stay cached
}

// step ends a step at entry last. It returns the entries of the step before, if they are to be evicted.
func (e *eviction) step(last log.Index, needed bool, now time.Time) (first, end log.Index, evict bool) {
	if e.read.Swap(false) {
		e.readAt = now
	}
	first, end = e.first, e.end
	e.bytes, e.first, e.end = 0, e.end, last+1
	if needed || now.Sub(e.readAt) < cachedAfterRead {
		e.first = 0
		return 0, 0, false
	}
	return first, end, first > 0
}

// evictApplied is called after the entries up to last were applied. Their records had so many bytes.
func (p *Partition) evictApplied(last log.Index, bytes int64) {
	if p.eviction.bytes += bytes; p.eviction.bytes < evictionStep {
		return
	}
	if first, end, evict := p.eviction.step(last, p.needsCache(), p.now()); evict {
		p.plog.Evict(first, end)
	}
}

// needsCache reports whether this replica is likely to read its records again. Followers do so to
// compact a topic, or to reclaim the space of a queue.
func (p *Partition) needsCache() bool {
	leader := p.Leadership().Leader
	return leader == raft.NoNode || leader == p.group.Load().Host() || p.config.Load().CleanupCompact || p.IsQueue()
}
