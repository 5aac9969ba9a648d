package delivery

import (
	"sync/atomic"
	"time"

	"balsa/internal/bytepool"
	"balsa/internal/throttle"
	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/filter"
)

// A reader chooses the filter of its group, and a producer the headers. Together they can make one
// comparison take seconds. So each caller compares records only up to a limit, by the estimates of
// filter.Policy.Cost. The rest is compared in the background, where the groups of all partitions of
// the node get time slices (Config.Turns). A costly filter then delays only groups with costly
// filters.

const (
	// handOffBudget is for all groups together, because the producer waits.
	handOffBudget = 300 * time.Microsecond
	// requestBudget is for a fetch or a count. It grows by requestBudgetPerByte with each record,
	// so that usual filters never reach the limit.
	requestBudget        = time.Millisecond
	requestBudgetPerByte = 32 * time.Nanosecond
	// burstBudget is added for records that cost cheapRecord at most, as they do with a list of a
	// few hundred prefixes. A fetch then finds a wanted record behind thousands of small ones.
	burstBudget = 100 * time.Millisecond
	cheapRecord = 50 * time.Microsecond
	// housekeepingBudget is for all groups together in PassUnwanted and Expire, because the other
	// queues of the node wait.
	housekeepingBudget = 10 * time.Millisecond
	// timeSlice is for one run in the background.
	timeSlice = 10 * time.Millisecond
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
	long       throttle.CPU // for single records that cost more than timeSlice
}

// cpuBudget limits the time that a caller spends with filters.
type cpuBudget struct {
	left    time.Duration
	perByte time.Duration // each record adds this to left for each of its bytes
	burst   time.Duration // for cheap records, when left is not enough
	// done is set in the background. When it is closed, comparisons end and mean nothing.
	done     <-chan struct{}
	long     bool // the first record is compared whatever it costs
	compared bool // a record was compared

	spent bool       // a record was not compared
	stop  log.Offset // of that record
}

func newRequestBudget() *cpuBudget {
	return &cpuBudget{left: requestBudget, perByte: requestBudgetPerByte, burst: burstBudget}
}

// wants compares a record with a filter. If that is too costly, it sets b.spent instead.
func (b *cpuBudget) wants(policy *filter.Policy, r *batch.Record) bool {
	size := recordBytes + len(r.Key) + len(r.Value)
	for i := range r.Headers {
		size += len(r.Headers[i].Key) + len(r.Headers[i].Value)
	}
	b.left += b.perByte * time.Duration(size)
	b.left -= recordCost + headerCost*time.Duration(len(r.Headers)) + time.Duration(size/bytesPerNano)
	cost := policy.Cost(r)
	if lack := cost - b.left; lack > 0 && lack <= b.burst && cost <= cheapRecord {
		b.left, b.burst = cost, b.burst-lack
	}
	if cost > b.left && (!b.long || b.compared) {
		b.spent, b.stop = true, r.Offset
		return false
	}
	b.left, b.compared = b.left-cost, true
	return policy.Matches(b.done, r)
}

// isSpent reports whether a record was too costly. b is nil in a read without a filter.
func (b *cpuBudget) isSpent() bool { return b != nil && b.spent }

// renew prepares b for another group. It returns false if no time is left.
func (b *cpuBudget) renew() bool {
	b.spent = false
	return b.left > 0
}
