package leadership

import (
	"sync"
	"time"

	"balsa/raft"
)

const (
	// A node must work for firstProbation before it gets its leaderships back. Each further failure
	// triples that time, up to maxFailures. One failure is forgotten for each forgiveAfter without another.
	firstProbation = 3 * time.Second
	maxFailures    = 5
	forgiveAfter   = 5 * time.Minute
)

// record is the recent history of a node, as this broker has seen it.
type record struct {
	wellSince time.Time // zero while the node is down or its disk is unhealthy
	downSince time.Time // zero while it is up
	seen      bool      // it was up at some time
	failures  int
}

// next returns the record after a check. The node is not blamed for a failure that may be this broker's.
func (r record) next(now time.Time, up, well, blamed bool) record {
	switch {
	case up:
		r.seen, r.downSince = true, time.Time{}
	case r.downSince.IsZero():
		r.downSince = now
	}
	switch wasWell := !r.wellSince.IsZero(); {
	case well && !wasWell:
		r.wellSince = now
	case !well && wasWell:
		r.failures = max(r.failures-int(now.Sub(r.wellSince)/forgiveAfter), 0)
		if r.wellSince = (time.Time{}); blamed {
			r.failures = min(r.failures+1, maxFailures)
		}
	}
	return r
}

// probationEnd returns when a node that is well may lead again.
func (r record) probationEnd() time.Time {
	wait := firstProbation
	for range r.failures - 1 {
		wait *= 3
	}
	return r.wellSince.Add(wait)
}

// stable reports whether the node has worked for long enough to get its leaderships back.
func (r record) stable(now time.Time) bool {
	return !r.wellSince.IsZero() && !now.Before(r.probationEnd())
}

// flaps reports whether the node is on probation after repeated failures.
func (r record) flaps(now time.Time) bool { return r.failures > 1 && !r.stable(now) }

// records has the record of each broker. It is safe for concurrent use.
type records struct {
	mu     sync.Mutex
	byNode map[raft.NodeID]record // guarded by mu
}

func (r *records) of(node raft.NodeID) record {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byNode[node]
}

// check updates all records.
func (r *records) check(v *View) {
	now, blamed, next := time.Now(), v.Contact.hearsMajority(), map[raft.NodeID]record{}
	for node := range v.Image().Brokers {
		next[node] = r.of(node).next(now, v.Alive(node), v.balancer.well(node), blamed)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.byNode = next
}
