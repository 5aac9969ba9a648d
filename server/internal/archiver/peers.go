package archiver

import (
	"context"
	"maps"
	"slices"

	"balsa/internal/archive/backup"
	"balsa/internal/archive/lease"
	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/peer"
)

const standingService peer.Service[peer.Empty, standing] = peer.Archive

// standing is a node's state with the archive, as it tells it to the others.
type standing struct {
	backup backup.Report // zero unless the node writes a backup
	lease  lease.State
}

// Fields implements peer.Message.
func (s *standing) Fields(f *peer.Fields) {
	f.Version(1)
	s.backup.Fields((*wire.Fields)(f))
	f.JSON(&s.lease)
}

func (a *Archiver) serveStanding(context.Context, raft.NodeID, peer.Empty) (standing, error) {
	s := standing{lease: a.lease.State()}
	if w := a.running.Load(); w != nil && w.backup != nil {
		s.backup = *w.backup.Report()
	}
	return s, nil
}

// askPeers returns the standings of the other nodes that answer.
func (a *Archiver) askPeers(ctx context.Context, c Cluster) map[raft.NodeID]*standing {
	answers := map[raft.NodeID]*standing{}
	nodes := slices.DeleteFunc(slices.Collect(maps.Keys(a.Machine.Image().Brokers)), func(n raft.NodeID) bool {
		return !c.Host.Alive(n)
	})
	peer.CallEach(ctx, c.Peers, nodes, standingService, peer.Empty{}, func(node raft.NodeID, s standing, err error) {
		if err == nil {
			answers[node] = &s
		}
	})
	return answers
}

// peerLeases implements lease.Cluster.Peers.
func (a *Archiver) peerLeases(ctx context.Context, c Cluster) map[int32]lease.State {
	states := map[int32]lease.State{}
	for node, s := range a.askPeers(ctx, c) {
		states[int32(node)] = s.lease
	}
	return states
}
