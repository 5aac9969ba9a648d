package leadership

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/raft"
	"balsa/server/node/peer"
	"balsa/server/node/peer/peertest"
)

// replicaOfThree is a replica of the metadata group that takes the nodes 1 to 3 for the voters.
type replicaOfThree struct{ leader raft.NodeID }

func (r replicaOfThree) Leadership() raft.Leadership { return raft.Leadership{Leader: r.leader} }
func (replicaOfThree) Voters() []raft.NodeID         { return []raft.NodeID{1, 2, 3} }
func (replicaOfThree) CommitIndex() log.Index        { return 0 }
func (replicaOfThree) Progress() []raft.Progress     { return nil }

// quorumOfLeaderlessNode returns the Quorum of node 3, which hears no leader and takes itself for a
// voter. Node 1 hangs, and node 2 takes leader for the leader.
func quorumOfLeaderlessNode(leader raft.NodeID) *Quorum {
	network := &peertest.Network{Fault: func(ctx context.Context, _, to raft.NodeID, _ uint8) error {
		if to == 1 {
			<-ctx.Done()
		}
		return ctx.Err()
	}}
	group := replicaOfThree{leader}
	second := &Quorum{peers: network.NodeWithState(2, peer.State{Leadership: group.Leadership}), group: group}
	peer.Handle(second.peers, quorumService, second.serve)
	return &Quorum{peers: network.NodeWithState(3, peer.State{}), group: replicaOfThree{raft.NoNode}}
}

// A node that was not told of its removal still has to answer UnregisterBroker.
func TestNodeWithoutLeaderAsksTheVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		state, err := quorumOfLeaderlessNode(2).DescribeQuorum(t.Context())
		if took := time.Since(began); err != nil || state.Leader != 2 || took > 0 {
			t.Errorf("leader %d after %v: %v", state.Leader, took, err)
		}
	})
}

func TestQuorumWithoutLeaderIsRefusedSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		_, err := quorumOfLeaderlessNode(raft.NoNode).DescribeQuorum(t.Context())
		if took := time.Since(began); !errors.Is(err, kerr.LeaderNotAvailable) || took > time.Second {
			t.Errorf("after %v: %v", took, err)
		}
	})
}
