package handler

import (
	"cmp"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"

	"balsa/server/metadata"
)

// A fetch acquires records from one partition after another until it is full. So the order of the
// partitions decides which of them wait. The broker keeps that order for each group, because many
// members fetch only once.

const (
	// maxRoundRobin bounds shareRoundRobin. Beyond it the broker forgets the order, which costs one
	// round.
	maxRoundRobin = 100_000
	// maxUrgentResponses is how many responses in a row may put partitions with urgent records
	// first.
	maxUrgentResponses = 20
)

// shareRoundRobin remembers when each partition last gave records to each group. The zero value is
// ready. Safe for concurrent use.
type shareRoundRobin struct {
	mu     sync.Mutex // guards the fields below
	last   uint64
	served map[groupPartition]uint64
	urgent map[uint64]int // by group: the responses in a row in which urgent records came first
}

// groupPartition is a partition of a group. Groups with the same hash share their order.
type groupPartition struct {
	group uint64
	metadata.TopicPartition
}

// order returns the positions of a fetch's partitions in the order in which it asks them. Partitions
// with urgent records come first, then the least recently served. So no partition waits for more
// than maxUrgentResponses+1 responses for each other partition.
func (rr *shareRoundRobin) order(group string, results []shareFetched) []int {
	order := make([]int, len(results))
	if len(results) <= 1 {
		return order
	}
	urgent := make([]bool, len(results))
	for i := range results {
		r := results[i].replica
		order[i], urgent[i] = i, r != nil && r.ShareUrgent(group)
	}
	hash, ranks := xxhash.Sum64String(group), make([]uint64, len(results))
	rr.mu.Lock()
	defer rr.mu.Unlock()
	if !slices.Contains(urgent, true) || rr.urgent[hash] >= maxUrgentResponses {
		delete(rr.urgent, hash)
		clear(urgent)
	} else {
		rr.makeRoom()
		rr.urgent[hash]++
	}
	for i := range results {
		if ranks[i] = rr.served[groupPartition{hash, results[i].TopicPartition}]; !urgent[i] {
			ranks[i] += rr.last + 1
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(ranks[a], ranks[b]) })
	return order
}

// noteServed notes that a partition has given records to a group.
func (rr *shareRoundRobin) noteServed(group string, p metadata.TopicPartition) {
	rr.mu.Lock()
	defer rr.mu.Unlock()
	rr.makeRoom()
	rr.last++
	rr.served[groupPartition{xxhash.Sum64String(group), p}] = rr.last
}

// makeRoom makes sure that the maps exist and are within their limit. The caller holds rr.mu.
func (rr *shareRoundRobin) makeRoom() {
	if rr.served == nil || len(rr.served)+len(rr.urgent) >= maxRoundRobin {
		rr.served, rr.urgent = map[groupPartition]uint64{}, map[uint64]int{}
	}
}
