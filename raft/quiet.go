package raft

import "time"

const (
	// bulkAppend is the size of an append, in bytes, after which its partition is not quiet.
	bulkAppend = 64 << 10
	// quietFor is how long bulk appends and appends to quiet partitions are remembered.
	quietFor = time.Second
)

// quietWrites tells whether any quiet partition of a node is being written. If none is, the congestion
// window would only cost throughput. The zero value is ready.
type quietWrites struct{ last moment }

// observer returns the function that one replica calls with the record bytes of each append.
func (q *quietWrites) observer() func(bytes int64) {
	var lastBulk time.Time
	return func(bytes int64) {
		switch now := time.Now(); {
		case bytes >= bulkAppend:
			lastBulk = now
		case now.Sub(lastBulk) > quietFor && q.last.before(now.Add(-quietFor/10)): // set allocates
			q.last.set()
		}
	}
}

func (q *quietWrites) recent() bool { return !q.last.before(time.Now().Add(-quietFor)) }
