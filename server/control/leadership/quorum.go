package leadership

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/raft"
	"balsa/server/kafka/handler"
	"balsa/server/node/peer"
)

// searchTimeout is how long a node that hears no leader waits for the answers of the voters.
const searchTimeout = time.Second

// metadataReplica is this node's replica of the metadata group, a *raft.Metadata.
type metadataReplica interface {
	Leadership() raft.Leadership
	Voters() []raft.NodeID
	CommitIndex() log.Index
	Progress() []raft.Progress
}

// Quorum describes the metadata group to clients.
type Quorum struct {
	peers *peer.Peers
	group metadataReplica
}

// DescribeQuorum implements handler.Quorum.
func (q *Quorum) DescribeQuorum(ctx context.Context) (handler.QuorumState, error) {
	leader := q.group.Leadership().Leader
	if leader == raft.NoNode {
		return q.askVoters(ctx)
	}
	state, err := peer.Call(ctx, q.peers, leader, quorumService, peer.Empty{})
	if err != nil {
		return handler.QuorumState{}, fmt.Errorf("%w: %w", kerr.LeaderNotAvailable, err)
	}
	return handler.QuorumState(state), nil
}

// askVoters returns the description from the voter that leads. A node that was removed hears no
// leader, but may have to confirm its own removal. It may still take itself for a voter, because
// the leader does not always tell it.
func (q *Quorum) askVoters(ctx context.Context) (handler.QuorumState, error) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	var found *quorumState
	peer.CallEach(ctx, q.peers, q.group.Voters(), quorumService, peer.Empty{}, func(_ raft.NodeID, state quorumState, err error) {
		if err == nil {
			found = &state
			cancel()
		}
	})
	if found == nil {
		return handler.QuorumState{}, fmt.Errorf("%w: the metadata group has no leader", kerr.LeaderNotAvailable)
	}
	return handler.QuorumState(*found), nil
}

// state returns the description if this node leads the group.
func (q *Quorum) state() handler.QuorumState {
	l := q.group.Leadership()
	s := handler.QuorumState{Leader: l.Leader, Epoch: int32(l.Epoch), HighWatermark: int64(q.group.CommitIndex()) + 1}
	for _, p := range q.group.Progress() {
		m := handler.QuorumMember{
			Node: p.Node, Voter: p.Voter, LogEnd: -1, LastFetch: unixMillis(p.LastContact), LastCaughtUp: unixMillis(p.LastCaughtUp),
		}
		if p.Match > 0 {
			m.LogEnd = int64(p.Match) + 1
		}
		s.Members = append(s.Members, m)
	}
	return s
}

func unixMillis(t time.Time) int64 {
	if t.IsZero() {
		return -1
	}
	return t.UnixMilli()
}

// serve describes the group. Package peer lets only its leader answer.
func (q *Quorum) serve(context.Context, raft.NodeID, peer.Empty) (quorumState, error) {
	return quorumState(q.state()), nil
}

const quorumService peer.Service[peer.Empty, quorumState] = peer.Quorum

type quorumState handler.QuorumState

// Fields implements wire.Message.
func (s *quorumState) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Int(f, &s.Leader)
	wire.Int(f, &s.Epoch)
	wire.Int(f, &s.HighWatermark)
	wire.List(f, &s.Members, 5, func(m *handler.QuorumMember) {
		wire.Int(f, &m.Node)
		f.Bool(&m.Voter)
		wire.Int(f, &m.LogEnd)
		wire.Int(f, &m.LastFetch)
		wire.Int(f, &m.LastCaughtUp)
	})
}
