package handler

import (
	"fmt"
	"testing"

	"balsa/server/metadata"
)

// A worker that fetches once and leaves gets the next partition, not always the first.
func TestNewShareSessionsGoRoundThePartitions(t *testing.T) {
	w := newWorld(t)
	for range 3 {
		w.replica(idT, 0).commit(records(1))
		w.replica(idT, 1).commit(records(1))
	}
	for i, want := range []string{"t0 0-0, t1", "t0, t1 0-0", "t0 1-1, t1", "t0, t1 1-1"} {
		req := sharesFrom(fmt.Sprint("m", i), 0, t0, t1)
		req.MaxRecords = 1
		w.shares(req, want)
	}
}

type urgentReplica struct{ Replica }

func (urgentReplica) ShareUrgent(string) bool { return true }

func TestUrgentPartitionsComeFirstButNotAlways(t *testing.T) {
	var turns shareRoundRobin
	results := []shareFetched{{}, {replica: urgentReplica{}}, {}}
	for i := range results {
		results[i].TopicPartition = metadata.TopicPartition{Partition: int32(i)}
	}
	var served [3]int
	for range 2 * (maxUrgentResponses + 1) {
		first := turns.order("g", results)[0]
		turns.noteServed("g", results[first].TopicPartition)
		served[first]++
	}
	if served != [3]int{1, 2 * maxUrgentResponses, 1} {
		t.Errorf("the partitions were served %v times", served)
	}
}
