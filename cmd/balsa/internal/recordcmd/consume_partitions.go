package recordcmd

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/timers"
	"balsa/protocol/client/operator"
)

// newPartitions finds partitions that were added after the command started. They are read from
// their first record, whatever --from says, because all their records are newer than the command.
type newPartitions struct {
	topics []string
	known  map[string]map[int32]bool
}

func watchPartitions(topics []operator.Topic) *newPartitions {
	n := &newPartitions{known: map[string]map[int32]bool{}}
	for _, topic := range topics {
		n.topics, n.known[topic.Name] = append(n.topics, topic.Name), map[int32]bool{}
		for _, p := range topic.All() {
			n.known[p.Topic][p.Number] = true
		}
	}
	return n
}

// follow adds new partitions to a client without a group, until the context ends.
func (n *newPartitions) follow(ctx context.Context, client *kgo.Client, interval time.Duration) {
	timers.Every(ctx, interval, func() { client.AddConsumePartitions(n.look(ctx, kadm.NewClient(client))) })
}

// look returns the partitions that were added since the last call. If no broker answers, the next
// call finds them.
func (n *newPartitions) look(ctx context.Context, admin *kadm.Client) map[string]map[int32]kgo.Offset {
	added := map[string]map[int32]kgo.Offset{}
	topics, err := admin.ListTopicsWithInternal(ctx, n.topics...)
	if err != nil {
		return added
	}
	topics.EachPartition(func(p kadm.PartitionDetail) {
		if n.known[p.Topic][p.Partition] {
			return
		}
		n.known[p.Topic][p.Partition] = true
		if added[p.Topic] == nil {
			added[p.Topic] = map[int32]kgo.Offset{}
		}
		added[p.Topic][p.Partition] = kgo.NewOffset().AtStart()
	})
	return added
}

// adjust implements [kgo.AdjustFetchOffsetsFn] for a group. The client finds new partitions by
// itself. It gives start, the position of --from, to every partition without a commit. For new
// partitions adjust replaces that by the first record.
func (n *newPartitions) adjust(start kgo.Offset, offsets map[string]map[int32]kgo.Offset) map[string]map[int32]kgo.Offset {
	for topic, partitions := range offsets {
		for partition, offset := range partitions {
			if offset == start && !n.known[topic][partition] {
				partitions[partition] = kgo.NewOffset().AtStart()
			}
		}
	}
	return offsets
}
