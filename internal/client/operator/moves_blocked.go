package operator

import (
	"context"
	"fmt"
	"slices"

	"balsa/internal/rules/kafkaerr"
)

// BlockedMoves are moves that need nodes which are down.
type BlockedMoves struct {
	Partitions []Partition // sorted
	Nodes      []int32     // sorted
}

// Blocked returns those of the moves that need a node which is down.
func (c *Cluster) Blocked(ctx context.Context, moves Moves) (BlockedMoves, error) {
	metadata, err := kafkaerr.ConfirmedMetadata(ctx, c.Client, onlyBrokers())
	if err != nil {
		return BlockedMoves{}, fmt.Errorf("read metadata: %w", err)
	}
	var alive []int32
	for _, b := range metadata.Brokers {
		alive = append(alive, b.NodeID)
	}
	return moves.blocked(alive), nil
}

// blocked applies the rule that a move needs all its new replicas, and a majority of the former ones.
func (m Moves) blocked(alive []int32) (b BlockedMoves) {
	for _, name := range m.Partitions() {
		move := m[name]
		needed, former := without(move.Target(), alive), move.Former()
		if down := without(former, alive); 2*len(down) >= len(former) {
			needed = append(needed, down...)
		}
		if len(needed) > 0 {
			b.Partitions, b.Nodes = append(b.Partitions, name), append(b.Nodes, needed...)
		}
	}
	slices.Sort(b.Nodes)
	b.Nodes = slices.Compact(b.Nodes)
	return b
}
