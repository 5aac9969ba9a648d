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

const stateService peer.Service[peer.Empty, nodeState] = peer.Archive

// nodeState is a node's state with the archive, as it tells it to the others.
type nodeState struct {
	backup backup.Report // zero unless the node writes a backup
	lease  lease.State
}

// Fields implements peer.Message.
func (s *nodeState) Fields(f *peer.Fields) {
	f.Version(1)
	s.backup.Fields((*wire.Fields)(f))
	f.JSON(&s.lease)
}

func (a *Archiver) serveState(context.Context, raft.NodeID, peer.Empty) (nodeState, error) {
	s := nodeState{lease: a.lease.State()}
	if w := a.running.Load(); w != nil && w.backup != nil {
		s.backup = *w.backup.Report()
	}
	return s, nil
}

// askPeers returns the states of the other nodes that answer.
func (a *Archiver) askPeers(ctx context.Context, c Cluster) map[raft.NodeID]*nodeState {
	answers := map[raft.NodeID]*nodeState{}
	nodes := slices.DeleteFunc(slices.Collect(maps.Keys(a.Machine.Image().Brokers)), func(n raft.NodeID) bool {
		return !c.Host.Alive(n)
	})
	peer.CallEach(ctx, c.Peers, nodes, stateService, peer.Empty{}, func(node raft.NodeID, s nodeState, err error) {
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
