package handler

import (
	"context"

	"balsa/server/metadata"
	"balsa/server/partition"
)

// Markers writes transaction markers to the partitions and coordinator shards that this node leads.
type Markers interface {
	// WriteMarkers writes markers and returns one error for each, in their order: nil if the marker
	// is durable, also if it was written before, else an error that is or wraps a *kerr.Error. It
	// returns when all outcomes are known or ctx ends. Safe for concurrent use.
	WriteMarkers(ctx context.Context, markers []TransactionMarker) []error
}

// TransactionMarker ends a producer's transaction in one partition. With metadata.CoordinatorTopic
// it ends it in a coordinator shard, for the committed offsets of the groups there.
type TransactionMarker struct {
	Partition metadata.TopicPartition
	partition.Marker
}
