package archiver

import (
	"context"
	"maps"
	"slices"

	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/archive/backup"
	"balsa/server/archive/lease"
	"balsa/server/node/peer"
)

// nodeState is a node's state with the archive, as it tells it to the others.
type nodeState struct {
	backup backup.Report // zero unless the node writes a backup
	lease  lease.State
}

// Fields implements wire.Message.
func (s *nodeState) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Uint(f, &s.backup.Lists)
	f.Version(1)
	s.backup.Fields(f)
	f.JSON(&s.lease)
}

func (a *Archiver) state() nodeState {
	s := nodeState{lease: a.lease.State()}
	if w := a.running.Load(); w != nil && w.backup != nil {
		s.backup = *w.backup.Report()
		s.lease.Written, s.lease.Behind = w.backup.Written() // read later, so not older than the report
	}
	if last := a.lease.Progress().Last; len(s.lease.Written) == 0 && last > 0 { // an earlier writer has stored it
		s.lease.Written, s.lease.Behind = []int64{last}, last
	}
	return s
}

// newsService tells a node's state, without the lists of a report that the caller has. They grow with
// the partitions.
const newsService peer.Service[knownLists, nodeState] = peer.ArchiveNews

// knownLists has values of backup.Report.Lists.
type knownLists struct{ lists []uint64 }

// Fields implements wire.Message.
func (k *knownLists) Fields(f *wire.Fields) {
	f.Version(1)
	wire.ListOrNil(f, &k.lists, 1, func(id *uint64) { wire.Uint(f, id) })
}

func (a *Archiver) serveNews(_ context.Context, _ raft.NodeID, known knownLists) (nodeState, error) {
	s := a.state()
	if slices.Contains(known.lists, s.backup.Lists) {
		s.backup.Groups, s.backup.Topics = nil, nil
	}
	return s, nil
}

// askPeers returns the states of the other nodes that answer. last is an earlier result, or nil.
func (a *Archiver) askPeers(
	ctx context.Context, c Cluster, last map[raft.NodeID]*nodeState,
) map[raft.NodeID]*nodeState {
	answers := map[raft.NodeID]*nodeState{}
	nodes := slices.DeleteFunc(slices.Collect(maps.Keys(a.Machine.Image().Brokers)), func(n raft.NodeID) bool {
		return !c.Nodes.Hears(n)
	})
	var known knownLists
	reports := map[uint64]*backup.Report{}
	for _, s := range last {
		if id := s.backup.Lists; id != 0 {
			known.lists, reports[id] = append(known.lists, id), &s.backup
		}
	}
	peer.CallEach(ctx, c.Peers, nodes, newsService, known, func(node raft.NodeID, news nodeState, err error) {
		if err == nil {
			if earlier := reports[news.backup.Lists]; earlier != nil {
				news.backup.ShareLists(earlier)
			}
			answers[node] = &news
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
