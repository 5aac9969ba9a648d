package bounds

import "balsa/internal/memory"

// itemBytes estimates the memory of one item, for the limits at a node that count things.
var itemBytes = [end]int64{ProducerIDs: 192, DeduplicationIDs: 48, FetchPartitions: 128, SessionPartitions: 128}

// fitted returns the limit of a kind on a node with so many bytes of memory. Limits of the cluster or of
// a shard stay as they are, because each node must hold the state of any leader.
func fitted(k Kind, bytes int64) int64 {
	switch row := &table[k]; {
	case k == AMQPMessages:
		return memory.AMQPMessages.Of(bytes)
	case row.Scope == atNode && row.Bytes:
		return min(row.All, memory.UserState.Of(bytes))
	case itemBytes[k] > 0:
		return min(row.All, memory.UserState.Of(bytes)/itemBytes[k])
	default:
		return row.All
	}
}
