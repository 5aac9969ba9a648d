package delivery

import (
	"sync/atomic"
	"time"

	"balsa/internal/bytepool"
	"balsa/internal/throttle"
	"balsa/log"
	"balsa/log/batch"
	"balsa/server/filter"
)

// A reader chooses the filter of its group, and a producer the headers. Together they can make one
// comparison take seconds. So each caller compares records only up to a limit, by the estimates of
// filter.Policy.Cost. The rest is compared in the background, where the groups of all partitions of
// the node take turns (Config.Turns). A costly filter then delays only groups with costly filters.

const (
	// handOffEffort is for all groups together, because the producer waits.
	handOffEffort = 300 * time.Microsecond
	// requestEffort is for a fetch or a count. It grows by requestEffortPerByte with each record,
	// so that usual filters never reach the limit.
	requestEffort        = time.Millisecond
	requestEffortPerByte = 32 * time.Nanosecond
	// spareEffort is added for records that cost cheapRecord at most, as they do with a list of a
	// few hundred prefixes. A fetch then finds a wanted record behind thousands of small ones.
	spareEffort = 100 * time.Millisecond
	cheapRecord = 50 * time.Microsecond
	// choreEffort is for all groups together in PassUnwanted and Expire, because the other queues of
	// the node wait.
	choreEffort = 10 * time.Millisecond
	// turnEffort is for one turn in the background.
	turnEffort = 10 * time.Millisecond
)

// The time to decompress and decode a record.
const (
	recordCost   = 100 * time.Nanosecond
	headerCost   = 20 * time.Nanosecond
	bytesPerNano = 2
)

// recordBytes is the size of a record without its key, value and headers.
const recordBytes = 8

// Turns runs the costly filters of a node, and reads for indexes in the background. The zero value is
// ready. Safe for concurrent use.
type Turns struct {
	buffers    bytepool.Pool // for these reads
	openBytes  atomic.Int64  // see openBatches
	unfiltered throttle.CPU
	usual      throttle.CPU
	long       throttle.CPU // for single records that cost more than turnEffort
}

// effort limits the time that a caller spends with filters.
type effort struct {
	left    time.Duration
	perByte time.Duration // each record adds this to left for each of its bytes
	spare   time.Duration // for cheap records, when left is not enough
	// done is set in the background. When it is closed, comparisons end and mean nothing.
	done     <-chan struct{}
	long     bool // the first record is compared whatever it costs
	compared bool // a record was compared

	spent bool       // a record was not compared
	stop  log.Offset // of that record
}

func newRequestEffort() *effort {
	return &effort{left: requestEffort, perByte: requestEffortPerByte, spare: spareEffort}
}

// wants compares a record with a filter. If that is too costly, it sets x.spent instead.
func (x *effort) wants(policy *filter.Policy, r *batch.Record) bool {
	size := recordBytes + len(r.Key) + len(r.Value)
	for i := range r.Headers {
		size += len(r.Headers[i].Key) + len(r.Headers[i].Value)
	}
	x.left += x.perByte*time.Duration(size) - recordCost - headerCost*time.Duration(len(r.Headers)) - time.Duration(size/bytesPerNano)
	cost := policy.Cost(r)
	if lack := cost - x.left; lack > 0 && lack <= x.spare && cost <= cheapRecord {
		x.left, x.spare = cost, x.spare-lack
	}
	if cost > x.left && (!x.long || x.compared) {
		x.spent, x.stop = true, r.Offset
		return false
	}
	x.left, x.compared = x.left-cost, true
	return policy.MatchesUntil(x.done, r)
}

// isSpent reports whether a record was too costly. x is nil in a read without a filter.
func (x *effort) isSpent() bool { return x != nil && x.spent }

// renew prepares x for another group. It returns false if no time is left.
func (x *effort) renew() bool {
	x.spent = false
	return x.left > 0
}
