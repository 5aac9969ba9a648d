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
	readAt  time.Time
	bytes   int64     // applied since the last step
	stepEnd log.Index // the entry after the last step
	next    log.Index // the first entry that is still to be evicted; 0 before the first step
}

// step ends a step at entry last, and evicts the steps before it. evict is log.Log.Evict.
func (e *eviction) step(last log.Index, needed bool, now time.Time, evict func(first, end log.Index) log.Index) {
	if e.read.Swap(false) {
		e.readAt = now
	}
	if e.next == 0 || needed || now.Sub(e.readAt) < cachedAfterRead {
		e.next = last + 1
	} else {
		e.next = evict(e.next, e.stepEnd)
	}
	e.bytes, e.stepEnd = 0, last+1
}

// evictApplied is called after the entries up to last were applied. bytes is the size of their records.
func (p *Partition) evictApplied(last log.Index, bytes int64) {
	g := p.group.Load() // nil while the replica opens, and in a Rebuild
	if p.eviction.bytes += bytes; g == nil || p.eviction.bytes < evictionStep {
		return
	}
	leader := g.Leadership().Leader
	follows := leader != raft.NoNode && leader != g.Host()
	p.eviction.step(last, !follows || p.needsCache(), p.now(), p.plog.Evict)
}

// needsCache reports whether a follower is likely to read its records again. It does so to
// compact a topic, or to reclaim the space of a queue. With deduplication, producers wait until a new
// leader has read the recent ids.
func (p *Partition) needsCache() bool {
	c := p.config.Load()
	return c.CleanupCompact || c.DeduplicateIDs || p.IsQueue()
}
