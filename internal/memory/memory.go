// Package memory divides a node's memory among its large buffers and caches.
//
// Each use has a full size, and gets a fraction of the memory if that is less. The sizes are upper
// limits, and a load rarely fills more than a few of them.
package memory

import (
	"math"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

const mib = 1 << 20

// Use is a buffer or cache, and its claim on the memory.
type Use struct {
	Name     string // for the manual
	Fraction int64  // it gets at most 1/Fraction of the memory
	Least    int64  // bytes without which it does not work
	Full     int64  // bytes on a large node
}

// The buffers and caches. Their fractions add up to less than 1.
var (
	Requests       = Use{"requests of Kafka clients (`queued-max-bytes`)", 8, 4 * mib, 512 * mib}
	Compaction     = Use{"compaction (`log-cleaner-dedupe-buffer`)", 8, mib, 128 * mib}
	PeerRequests   = Use{"requests of other nodes", 8, 16 * mib, 512 * mib}
	Journal        = Use{"the journal", 8, 0, math.MaxInt64}
	Deliveries     = Use{"messages on their way to workers", 16, 4 * mib, 256 * mib}
	SQSRequests    = Use{"requests of SQS clients", 16, 16 * mib, 256 * mib}
	AMQPMessages   = Use{"AMQP messages, in each direction", 16, 24 * mib, 120 * mib}
	Upload         = Use{"an upload to a bucket with Object Lock", 16, 16 * mib, 80 * mib}
	AppendsAhead   = Use{"appends on their way to a distant node", 32, 4 * mib, 64 * mib}
	OpenBatches    = Use{"decompressed batches of queues", 32, 4 * mib, 128 * mib}
	CompactedReads = Use{"reads of compacted topics", 64, 2 * mib, 64 * mib}
	OffsetsReads   = Use{"reads of `__consumer_offsets`", 64, mib, 64 * mib}
	ArchiveTables  = Use{"indexes of archived segments", 64, 2 * mib, 16 * mib}
)

// Limits on single things, which the buffers above or the rest of the memory hold.
var (
	LargestRequest = Use{"one request (`max-request-bytes`)", 4, 4 * mib, 100 * mib}
	ConsolePage    = Use{"the records that the console reads for a page", 8, 4 * mib, 64 * mib}
	// InflatedBatch holds the largest AMQP message. Checks read a batch as a stream, and need no such limit.
	InflatedBatch = Use{"one decompressed batch", 8, 20 * mib, 256 * mib}
	// UserState caps each limit of package bounds that is counted at a node.
	UserState = Use{"each [limit at a node](#what-one-user-can-have)", 4, 16 * mib, math.MaxInt64}
)

// Of returns the bytes of the use on a node with so much memory. 0 stands for an unknown amount.
func (u Use) Of(memory int64) int64 {
	if memory <= 0 {
		return u.Full
	}
	return min(u.Full, max(u.Least, memory/u.Fraction))
}

// Bytes returns the bytes of the use in this process. It takes a lock of the runtime, so hot paths
// keep the result.
func (u Use) Bytes() int64 { return u.Of(Limit()) }

const (
	// replicaBytes is the memory of an idle replica. Most of it is for the goroutines of its Raft group.
	replicaBytes = 90 << 10
	// minMaxReplicas is the least that MaxReplicas returns for a known size of memory.
	minMaxReplicas = 1000
)

// MaxReplicas returns how many replicas fit into three quarters of a node's memory, or 0 if its
// size is unknown.
func MaxReplicas(memory int64) int {
	if memory <= 0 {
		return 0
	}
	return max(int(memory/4*3/replicaBytes), minMaxReplicas)
}

var machine = sync.OnceValue(machineMemory)

// Limit returns the bytes that this process may use: Go's memory limit, which balsa sets from the
// limits of its container, or else the machine's memory. It returns 0 if neither is known.
func Limit() int64 {
	if limit := debug.SetMemoryLimit(-1); limit < math.MaxInt64 {
		return limit
	}
	return machine()
}

// Used returns the bytes that count against Go's memory limit: all that the process has got from
// the system, and has not given back.
func Used() int64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64() - samples[1].Value.Uint64())
}
