package handler

import (
	"cmp"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"

	"balsa/server/cluster"
)

// A fetch takes records from one partition after another until it is full. So the order of the
// partitions decides which of them wait. The broker keeps that order for each group, because many
// members fetch only once.

const (
	// maxShareTurns bounds shareTurns. Beyond it the broker forgets all turns, which costs one round.
	maxShareTurns = 100_000
	// urgentAnswers is how many answers in a row may put partitions with urgent records first.
	urgentAnswers = 20
)

// shareTurns remembers when each partition last gave records to each group. The zero value is ready.
// Safe for concurrent use.
type shareTurns struct {
	mu     sync.Mutex // guards the fields below
	last   uint64
	served map[shareTurn]uint64
	urgent map[uint64]int // by group: the answers in a row in which urgent records came first
}

// shareTurn is a partition of a group. Groups with the same hash share their turns.
type shareTurn struct {
	group uint64
	cluster.TopicPartition
}

// order returns the positions of a fetch's partitions in the order in which it asks them: those with
// urgent records first, and otherwise the one whose last turn is oldest. So none waits for more than
// urgentAnswers+1 answers for each other partition.
func (t *shareTurns) order(group string, results []shareFetched) []int {
	order := make([]int, len(results))
	if len(results) <= 1 {
		return order
	}
	urgent := make([]bool, len(results))
	for i := range results {
		r, ok := results[i].replica.(interface{ shareUrgent(group string) bool })
		order[i], urgent[i] = i, ok && r.shareUrgent(group)
	}
	hash, turns := xxhash.Sum64String(group), make([]uint64, len(results))
	t.mu.Lock()
	defer t.mu.Unlock()
	if !slices.Contains(urgent, true) || t.urgent[hash] >= urgentAnswers {
		delete(t.urgent, hash)
		clear(urgent)
	} else {
		t.makeRoom()
		t.urgent[hash]++
	}
	for i := range results {
		if turns[i] = t.served[shareTurn{hash, results[i].TopicPartition}]; !urgent[i] {
			turns[i] += t.last + 1
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(turns[a], turns[b]) })
	return order
}

// give notes that a partition has given records to a group.
func (t *shareTurns) give(group string, p cluster.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.makeRoom()
	t.last++
	t.served[shareTurn{xxhash.Sum64String(group), p}] = t.last
}

// makeRoom makes sure that the maps exist and are within their limit. The caller holds t.mu.
func (t *shareTurns) makeRoom() {
	if t.served == nil || len(t.served)+len(t.urgent) >= maxShareTurns {
		t.served, t.urgent = map[shareTurn]uint64{}, map[uint64]int{}
	}
}
