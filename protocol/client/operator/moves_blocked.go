package operator

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
)

// BlockedMoves are moves that need nodes which are down or full.
type BlockedMoves struct {
	Partitions []Partition // sorted
	Nodes      []int32     // sorted
	Causes     []string    // one for each node, such as "node 2 is down"
	Leaderless bool        // a partition lacks a majority, so its move cannot even be canceled
}

// Blocked returns those of the moves that need a node which is down or full.
func (c *Cluster) Blocked(ctx context.Context, moves Moves) (BlockedMoves, error) {
	metadata, err := kafkaerr.ConfirmedMetadata(ctx, c.Client, onlyBrokers())
	if err != nil {
		return BlockedMoves{}, fmt.Errorf("read metadata: %w", err)
	}
	nodes, err := listNodes(ctx, c.Client, metadata)
	if err != nil {
		return BlockedMoves{}, err
	}
	var alive, full []int32
	dirs, causes := c.allLogDirs(ctx, metadata, []kmsg.DescribeLogDirsRequestTopic{}), map[int32]string{}
	for _, n := range nodes {
		if causes[n.ID] = hindrance(&n, dirs[n.ID]); !n.Down() {
			alive = append(alive, n.ID)
		}
		if isFull(dirs[n.ID]) {
			full = append(full, n.ID)
		}
	}
	b := moves.blocked(alive, full)
	for _, id := range b.Nodes {
		b.Causes = append(b.Causes, fmt.Sprintf("node %d %s", id, cmp.Or(causes[id], "is "+notRegistered)))
	}
	return b, nil
}

func isFull(dirs []kmsg.DescribeLogDirsResponseDir) bool {
	return slices.ContainsFunc(dirs, func(dir kmsg.DescribeLogDirsResponseDir) bool { return DiskOf(&dir).Full() })
}

// hindrance returns the value of Layout.Hindrance for a node, or "".
func hindrance(n *Node, dirs []kmsg.DescribeLogDirsResponseDir) string {
	switch {
	case isFull(dirs):
		return "has a full disk"
	case n.Seen.Disk.AffectsNode():
		return "has a disk that " + n.Seen.Disk.Predicate()
	case n.Down():
		return "is down"
	case n.Seen.Demoted:
		return "is demoted"
	}
	return ""
}

// blocked applies the rule that a move needs all its new replicas, and a majority of the former ones.
func (m Moves) blocked(alive, full []int32) (b BlockedMoves) {
	for _, name := range m.Partitions() {
		move := m[name]
		needed, former := without(move.Target(), without(alive, full)), move.Former()
		if down := without(former, alive); 2*len(down) >= len(former) {
			needed, b.Leaderless = append(needed, down...), true
		}
		if len(needed) > 0 {
			b.Partitions, b.Nodes = append(b.Partitions, name), append(b.Nodes, needed...)
		}
	}
	slices.Sort(b.Nodes)
	b.Nodes = slices.Compact(b.Nodes)
	return b
}
