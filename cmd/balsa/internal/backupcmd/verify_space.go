package backupcmd

import (
	"context"
	"fmt"

	"balsa/internal/human"
	"balsa/raft"
	"balsa/server/archive/backup"
	"balsa/server/metadata"
	"balsa/server/partition"
)

// restoreSpace is an estimate of the disk that a restore needs, in bytes.
type restoreSpace struct {
	// Node is for the fullest node of a new cluster with the nodes of the old one, and with an archive.
	Node int64 `json:"node_bytes"`
	// SingleNode is for one node that gets all partitions, and NoArchive for one without an archive.
	SingleNode int64 `json:"single_node_bytes"`
	NoArchive  int64 `json:"no_archive_bytes"`
}

// nodeOverhead is about the size of a node's metadata and coordinator shards, apart from their states.
const nodeOverhead = 1 << 20

// previews follows the partitions of a plan as the first pass of a restore does.
type previews map[*backup.Group]*partition.Preview

func newPreviews(ctx context.Context, plan *backup.Plan, resolver *metadata.Resolver) (previews, error) {
	all := previews{}
	for _, g := range plan.Groups {
		if g.Snapshot == nil || g.Topic.Internal() {
			continue
		}
		v, err := partition.NewPreview(ctx, partition.PreviewConfig{
			State: g.State, Catalog: g.Catalog, Index: g.Snapshot.Index, Next: g.Snapshot.Next,
			Bytes: g.SnapshotBytes(), Queue: resolver.TopicConfig(plan.Image, g.Topic).CleanupAck,
		})
		if err != nil {
			return nil, fmt.Errorf("snapshot of %s: %w", g.Name(), err)
		}
		all[g] = v
	}
	return all, nil
}

// space adds up the partitions after the replay.
func (all previews) space(plan *backup.Plan, resolver *metadata.Resolver) *restoreSpace {
	s, shared := new(restoreSpace), int64(nodeOverhead)
	byNode, wereTiered := map[raft.NodeID]int64{}, plan.WereTiered()
	for _, g := range plan.Groups {
		v := all[g]
		if v == nil {
			shared += int64(len(g.State))
			continue
		}
		_, whole := v.Space(0)
		local := whole
		if c := resolver.TopicConfig(plan.Image, g.Topic); backup.IsTiered(&c, wereTiered[g.Topic.ID]) {
			end := g.Catalog.End()
			if evicted := v.Evicted(); evicted != nil && wereTiered[g.Topic.ID] {
				end = evicted.End()
			}
			_, local = v.Space(end)
		}
		s.SingleNode, s.NoArchive = s.SingleNode+local, s.NoArchive+whole
		for _, node := range g.Topic.Partitions[g.ID.Partition].Target() {
			byNode[node] += local
			s.Node = max(s.Node, byNode[node])
		}
	}
	return &restoreSpace{s.Node + shared, s.SingleNode + shared, s.NoArchive + shared}
}

// String leaves out the figures that say nothing new.
func (s *restoreSpace) String() string {
	node, single, noArchive := human.Bytes(s.Node), human.Bytes(s.SingleNode), human.Bytes(s.NoArchive)
	text := "a restore needs about " + node + " of disk"
	if single != node {
		text += " on the fullest node, or " + single + " on a single node"
	}
	if noArchive != single {
		text += "; a single node without an archive needs " + noArchive
	}
	return text
}
