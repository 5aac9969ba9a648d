package raft

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"balsa/raft/internal/link"
)

const (
	// deferralPeriod is the longest delay of an append to a spare follower.
	deferralPeriod = 50 * time.Millisecond
	// busyAppends is the number of appends per second and core from which a node is busy. They take
	// about a fifth of the core. Each link.SmallFrame bytes count as one more append.
	busyAppends = 500
	// neededFor is how long a follower gets its appends at once after a commit had to wait for it.
	neededFor = 2 * time.Second
)

// deferral saves processor time on a busy node. A commit needs only the fastest followers. The
// others are spare: they get their appends once in a period, so these are fewer and larger, and
// share their system calls and fsyncs. The zero value is ready.
type deferral struct {
	period atomic.Pointer[busyPeriod] // nil while the node is not busy

	mu      sync.Mutex // guards the measurements of the current period
	began   time.Time
	appends int64
	trips   map[NodeID]roundTrips
}

type roundTrips struct {
	count int
	total time.Duration
}

// busyPeriod is a period in which appends are deferred. It does not change, so two followers never
// leave a commit to each other.
type busyPeriod struct {
	over chan struct{}
	trip map[NodeID]time.Duration // the mean round trip of each node that answered in the period before
}

// observe notes an append that a node has acknowledged.
func (d *deferral) observe(node NodeID, bytes int64, sent, answered time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if answered.Sub(d.began) >= deferralPeriod && d.period.Load() == nil {
		d.beginPeriod(answered)
	}
	t := d.trips[node]
	d.trips[node] = roundTrips{t.count + 1, t.total + answered.Sub(sent)}
	d.appends += 1 + bytes/link.SmallFrame
}

// beginPeriod decides by the last period whether the next is busy. The caller holds mu.
func (d *deferral) beginPeriod(now time.Time) {
	trips, rate := d.trips, float64(d.appends)/now.Sub(d.began).Seconds()
	d.began, d.appends, d.trips = now, 0, map[NodeID]roundTrips{}
	if rate < float64(busyAppends*runtime.GOMAXPROCS(0)) {
		d.period.Store(nil)
		return
	}
	p := &busyPeriod{over: make(chan struct{}), trip: map[NodeID]time.Duration{}}
	for node, t := range trips {
		p.trip[node] = t.total / time.Duration(t.count)
	}
	d.period.Store(p)
	time.AfterFunc(deferralPeriod, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.beginPeriod(time.Now())
		close(p.over)
	})
}

// deferAppend waits for the end of the period if node is a spare follower. It returns for how long.
func (t *groupTransport) deferAppend(node NodeID, c *chunk) time.Duration {
	p := t.deferredIn(node, c)
	if p == nil {
		return 0
	}
	began := time.Now()
	<-p.over
	return time.Since(began)
}

// deferredIn returns the period for whose end a chunk must wait, or nil.
func (t *groupTransport) deferredIn(node NodeID, c *chunk) *busyPeriod {
	p := t.host.deferral.period.Load()
	small := c.records.Bytes > 0 && c.records.Bytes < requestBytes/4 && c.header.count < maxAppendEntries
	if p == nil || !small || t.idle.disabled.Load() || !t.isSpare(node, c.header.term, p) {
		return nil
	}
	return p
}

// isSpare reports whether this leader has a majority with followers that are faster than node. If the
// partition's appends are more than a period apart, no follower is spare: a delay would merge nothing.
func (t *groupTransport) isSpare(node NodeID, term uint64, p *busyPeriod) bool {
	faster := func(n NodeID, _ *followerState) bool {
		trip, answers := p.trip[n]
		return answers && trip < p.trip[node]
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.followers[node]
	return f.follows(term) && time.Since(f.ackedAt) < deferralPeriod && time.Since(f.neededAt) > neededFor &&
		t.hasMajority(term, faster)
}

// checkSpare is called when node has acknowledged an entry. If that was deferred, and the faster
// followers have not committed it despite their head start, one of them has stalled or failed.
func (t *groupTransport) checkSpare(node NodeID, index uint64, deferred time.Duration) {
	if deferred < deferralPeriod/2 || t.started.Load().CommitIndex() >= index {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.follower(node).neededAt = time.Now()
}
