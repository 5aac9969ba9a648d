package archiver

import (
	"context"
	"errors"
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

// newsService is stateService, but leaves out the lists of a report that the caller has. They grow with
// the partitions.
const newsService peer.Service[knownLists, nodeNews] = peer.ArchiveNews

// knownLists has values of backup.Report.Lists.
type knownLists struct{ lists []uint64 }

// Fields implements peer.Message.
func (k *knownLists) Fields(f *peer.Fields) {
	f.Version(1)
	wire.ListOrNil((*wire.Fields)(f), &k.lists, 1, func(id *uint64) { peer.Uint(f, id) })
}

type nodeNews struct{ nodeState }

// Fields implements peer.Message.
func (n *nodeNews) Fields(f *peer.Fields) {
	f.Version(1)
	peer.Uint(f, &n.backup.Lists)
	n.nodeState.Fields(f)
}

func (a *Archiver) serveNews(ctx context.Context, from raft.NodeID, known knownLists) (nodeNews, error) {
	s, err := a.serveState(ctx, from, peer.Empty{})
	if slices.Contains(known.lists, s.backup.Lists) {
		s.backup.Groups, s.backup.Topics = nil, nil
	}
	return nodeNews{s}, err
}

// askPeers returns the states of the other nodes that answer. last is an earlier result, or nil.
func (a *Archiver) askPeers(
	ctx context.Context, c Cluster, last map[raft.NodeID]*nodeState,
) map[raft.NodeID]*nodeState {
	answers := map[raft.NodeID]*nodeState{}
	nodes := slices.DeleteFunc(slices.Collect(maps.Keys(a.Machine.Image().Brokers)), func(n raft.NodeID) bool {
		return !c.Host.Alive(n)
	})
	var known knownLists
	reports := map[uint64]*backup.Report{}
	for _, s := range last {
		if id := s.backup.Lists; id != 0 {
			known.lists, reports[id] = append(known.lists, id), &s.backup
		}
	}
	var old []raft.NodeID // that may run release 0.5
	peer.CallEach(ctx, c.Peers, nodes, newsService, known, func(node raft.NodeID, news nodeNews, err error) {
		if errors.Is(err, peer.ErrNoService) {
			old = append(old, node)
		} else if err == nil {
			if earlier := reports[news.backup.Lists]; earlier != nil {
				news.backup.ShareLists(earlier)
			}
			answers[node] = &news.nodeState
		}
	})
	peer.CallEach(ctx, c.Peers, old, stateService, peer.Empty{}, func(node raft.NodeID, s nodeState, err error) {
		if err == nil {
			answers[node] = &s
		}
	})
	return answers
}

// peerLeases implements lease.Cluster.Peers.
func (a *Archiver) peerLeases(ctx context.Context, c Cluster) map[int32]lease.State {
	states := map[int32]lease.State{}
	for node, s := range a.askPeers(ctx, c, nil) {
		states[int32(node)] = s.lease
	}
	return states
}
