package resources

import (
	"math"
	"runtime/debug"
	"runtime/metrics"
)

const (
	// replicaMemory is the memory of an idle replica, in bytes. Most of it is for the goroutines of
	// its Raft group.
	replicaMemory = 90 << 10
	// minMaxReplicas is the least that MaxReplicas returns for a known size of memory.
	minMaxReplicas = 1000
)

// MaxReplicas returns how many replicas fit into three quarters of a node's memory, or 0 if its
// size is unknown.
func MaxReplicas(memory int64) int {
	if memory <= 0 {
		return 0
	}
	return max(int(memory/4*3/replicaMemory), minMaxReplicas)
}

// RequestMemory returns the limit for the memory of all requests. That is the configured limit, but
// at most an eighth of the node's memory, and at least the size of the largest request.
func RequestMemory(configured, maxRequest, memory int64) int64 {
	if memory <= 0 {
		return configured
	}
	return min(configured, max(memory/8, maxRequest))
}

// Memory returns the bytes that this process may use: Go's memory limit, which balsa sets from
// the limits of its container, or else the machine's memory. It returns 0 if neither is known.
func Memory() int64 {
	if limit := debug.SetMemoryLimit(-1); limit < math.MaxInt64 {
		return limit
	}
	return machineMemory()
}

// UsedMemory returns the bytes that count against Go's memory limit: all that the process has got from
// the system, and has not given back.
func UsedMemory() int64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64() - samples[1].Value.Uint64())
}
