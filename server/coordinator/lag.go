package coordinator

import (
	"balsa/internal/backlog"
	"balsa/log"
	"balsa/server/cluster"
	"balsa/server/group"
)

// Lag is how far a group is behind in one topic.
type Lag struct {
	Group, Topic string
	Records      int64 // that the group has not committed, in all partitions
	Partitions   []PartitionLag
}

// PartitionLag is how far a group is behind in one partition.
type PartitionLag struct {
	Partition int32
	Records   int64
}

// Extent is the range of offsets that consumers can read from a partition.
type Extent struct{ Start, End log.Offset }

// Lags returns the lags of the groups that this node coordinates. extents has the partitions whose
// records are known; others do not count. The rule is that of backlog.Lag, so a group with a commit
// in a topic also has a lag in the partitions without one.
func (h *Host) Lags(extents map[cluster.TopicPartition]Extent) []Lag {
	topics := map[cluster.TopicID][]int32{}
	for p := range extents {
		topics[p.Topic] = append(topics[p.Topic], p.Partition)
	}
	var lags []Lag
	for _, s := range h.allShards() {
		s.mu.Lock()
		if s.leader != nil {
			lags = appendLags(lags, s.leader, topics, extents)
		}
		s.mu.Unlock()
	}
	return lags
}

func appendLags(lags []Lag, l *group.Leader, topics map[cluster.TopicID][]int32, extents map[cluster.TopicPartition]Extent) []Lag {
	var last group.Commit
	committed := map[int32]int64{} // by partition, for the group and the topic of last
	finish := func() {
		lag := Lag{Group: last.Group, Topic: last.Topic}
		for _, partition := range topics[last.TopicID] {
			e := extents[cluster.TopicPartition{Topic: last.TopicID, Partition: partition}]
			behind := backlog.Lag(committed[partition], int64(e.Start), int64(e.End))
			lag.Records += behind
			lag.Partitions = append(lag.Partitions, PartitionLag{partition, behind})
		}
		if len(committed) > 0 {
			lags = append(lags, lag)
		}
		clear(committed)
	}
	l.EachCommit(func(c group.Commit) {
		if len(topics[c.TopicID]) == 0 { // the topic was deleted, or no extent is known
			return
		}
		if c.Group != last.Group || c.Topic != last.Topic {
			finish()
		}
		last, committed[c.Partition] = c, c.Offset
	})
	finish()
	return lags
}
