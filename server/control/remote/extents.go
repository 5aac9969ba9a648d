package remote

import (
	"context"

	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/coordinator"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/partition"
)

// Extents knows which offsets the partitions of the cluster have, to compute the lag of groups:
// this node coordinates groups that read partitions of other nodes.
type Extents struct {
	Config
	partitions *partition.Manager
}

// All returns the extents of all partitions. Where the leader does not answer, it is that of this
// node's replica, which may be a few seconds old, or missing.
func (e *Extents) All(ctx context.Context) map[metadata.TopicPartition]coordinator.Extent {
	all := map[metadata.TopicPartition]coordinator.Extent{}
	for _, p := range e.partitions.Partitions() {
		start, end, _ := p.Offsets()
		all[p.TopicPartition()] = coordinator.Extent{Start: start, End: end}
	}
	var others []raft.NodeID
	for _, n := range e.brokers() {
		if n != e.Peers.Node() && e.Alive(n) {
			others = append(others, n)
		}
	}
	peer.CallEach(ctx, e.Peers, others, extentsService, peer.Empty{}, func(_ raft.NodeID, led ledExtents, _ error) {
		for p, theirs := range led {
			ours := all[p] // offsets only grow, so the higher ones are newer
			all[p] = coordinator.Extent{Start: max(ours.Start, theirs.Start), End: max(ours.End, theirs.End)}
		}
	})
	return all
}

// serve returns the extents of the partitions that this node leads.
func (e *Extents) serve(context.Context, raft.NodeID, peer.Empty) (ledExtents, error) {
	led := ledExtents{}
	for _, p := range e.partitions.Partitions() {
		if p.Leads() {
			start, end, _ := p.Offsets()
			led[p.TopicPartition()] = coordinator.Extent{Start: start, End: end}
		}
	}
	return led, nil
}

const extentsService peer.Service[peer.Empty, ledExtents] = peer.Extents

// ledExtents are the extents of the partitions that a broker leads.
type ledExtents map[metadata.TopicPartition]coordinator.Extent

// Fields implements wire.Message.
func (l *ledExtents) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Entries(
		f, (*map[metadata.TopicPartition]coordinator.Extent)(l),
		func(p *metadata.TopicPartition, e *coordinator.Extent) {
			wire.ID(f, &p.Topic)
			wire.Int(f, &p.Partition)
			wire.Int(f, &e.Start)
			wire.Int(f, &e.End)
		},
	)
}
