package coordinator

import (
	"cmp"
	"slices"

	"balsa/log"
	"balsa/protocol/rules/queueing"
	"balsa/server/coordinator/group"
	"balsa/server/metadata"
)

// Lag is how far a group is behind in one topic.
type Lag struct {
	Group, Topic string
	Records      int64 // that the group has not committed, in all partitions
	// Partitions has the partitions with a commit.
	Partitions []PartitionLag
	// Unread has the lag without a commit for all partitions of the topic, the largest first. It
	// counts for the partitions that are not in Partitions. The lags of a topic share this slice.
	Unread []PartitionLag
}

// PartitionLag is how far a group is behind in one partition.
type PartitionLag struct {
	Partition int32
	Records   int64
}

// Extent is the range of offsets that consumers can read from a partition.
type Extent struct{ Start, End log.Offset }

func (e Extent) lag(committed int64) int64 {
	return queueing.Lag(committed, int64(e.Start), int64(e.End))
}

// Lags returns the lags of the groups that this node coordinates. extents has the partitions whose
// records are known; others do not count. The rule is that of queueing.Lag, so a group with a
// commit in a topic also has a lag in the partitions without one. Time and memory grow with the
// commits, not with the product of groups and partitions.
func (h *Host) Lags(extents map[metadata.TopicPartition]Extent) []Lag {
	unread := unreadLags(extents)
	var lags []Lag
	for _, s := range h.allShards() {
		s.mu.Lock()
		if s.leader != nil {
			lags = appendLags(lags, s.leader, unread, extents)
		}
		s.mu.Unlock()
	}
	return lags
}

// unreadLags returns for each topic the lag of a group that has committed nothing.
func unreadLags(extents map[metadata.TopicPartition]Extent) map[metadata.TopicID]Lag {
	unread := map[metadata.TopicID]Lag{}
	for p, e := range extents {
		lag, behind := unread[p.Topic], e.lag(queueing.UnknownLag)
		lag.Records += behind
		lag.Unread = append(lag.Unread, PartitionLag{p.Partition, behind})
		unread[p.Topic] = lag
	}
	for _, lag := range unread {
		slices.SortFunc(lag.Unread, func(a, b PartitionLag) int { return cmp.Compare(b.Records, a.Records) })
	}
	return unread
}

// appendLags begins each lag as if the group had committed nothing. Then it corrects the partitions
// with a commit.
func appendLags(
	lags []Lag, l *group.Leader, unread map[metadata.TopicID]Lag, extents map[metadata.TopicPartition]Extent,
) []Lag {
	l.EachCommit(func(c group.Commit) {
		first, known := unread[c.TopicID]
		if !known { // the topic was deleted, or no extent is known
			return
		}
		if last := len(lags) - 1; last < 0 || lags[last].Group != c.Group || lags[last].Topic != c.Topic {
			first.Group, first.Topic = c.Group, c.Topic
			lags = append(lags, first)
		}
		if e, known := extents[metadata.TopicPartition{Topic: c.TopicID, Partition: c.Partition}]; known {
			lag, behind := &lags[len(lags)-1], e.lag(c.Offset)
			lag.Records += behind - e.lag(queueing.UnknownLag)
			lag.Partitions = append(lag.Partitions, PartitionLag{c.Partition, behind})
		}
	})
	return lags
}

// EachCommit visits the committed offsets in the shards that this node leads, as
// group.Leader.EachCommit does, and returns the numbers of these shards.
func (h *Host) EachCommit(visit func(group.Commit)) (shards []int32) {
	for _, s := range h.allShards() {
		s.mu.Lock()
		if s.leader != nil {
			shards = append(shards, s.id)
			s.leader.EachCommit(visit)
		}
		s.mu.Unlock()
	}
	return shards
}
