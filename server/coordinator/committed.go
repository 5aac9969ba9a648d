package coordinator

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/server/coordinator/group"
	"balsa/server/metadata"
)

// CommittedFloor is the lowest offset of a partition that some group still needs.
type CommittedFloor struct {
	Topic     metadata.TopicID
	Partition int32
	Offset    int64
}

// Committed returns the floors of the given topics, over all groups of the shards that this node
// coordinates, and the numbers of those shards in ascending order. A partition that none of these
// groups reads has no floor. Only stored commits count, not commits that are still being
// replicated.
//
// It waits until the leadership of each shard is confirmed, and leaves out the shards for which
// that fails. A successor may know a new group, or an offset that was set back.
func (h *Host) Committed(topics []metadata.TopicID) (shards []int32, floors []CommittedFloor) {
	ids := make([][16]byte, len(topics))
	for i, id := range topics {
		ids[i] = id
	}
	type answer struct {
		shard  int32
		floors []group.Floor
		err    *kerr.Error
	}
	all, asked := h.allShards(), 0
	answers := make(chan answer, len(all))
	for _, s := range all {
		s.mu.Lock()
		if s.leader != nil {
			asked++
			floors := s.leader.Floors(time.Now(), ids)
			s.confirm(func(err *kerr.Error) { answers <- answer{s.id, floors, err} })
		}
		s.mu.Unlock()
	}
	lowest := map[metadata.TopicPartition]int64{}
	for range asked {
		if a := <-answers; a.err == nil {
			shards = append(shards, a.shard)
			for _, f := range a.floors {
				keepLowest(lowest, f)
			}
		}
	}
	slices.Sort(shards)
	for p, offset := range lowest {
		floors = append(floors, CommittedFloor{p.Topic, p.Partition, offset})
	}
	slices.SortFunc(floors, func(a, b CommittedFloor) int {
		return cmp.Or(a.Topic.Compare(b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return shards, floors
}

func keepLowest(lowest map[metadata.TopicPartition]int64, f group.Floor) {
	p := metadata.TopicPartition{Topic: f.Topic, Partition: f.Partition}
	if known, ok := lowest[p]; !ok || f.Offset < known {
		lowest[p] = f.Offset
	}
}
