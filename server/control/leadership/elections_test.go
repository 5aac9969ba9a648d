package leadership

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/node/peer/peertest"
)

// TestElectionsAskTheLeaders: each leader is asked to hand over its groups. Groups that stay, and
// those whose leader does not answer, get an error.
func TestElectionsAskTheLeaders(t *testing.T) {
	topic := metadata.TopicID{1}
	groups := func(from, to int32) (ps []metadata.TopicPartition) {
		for p := from; p < to; p++ {
			ps = append(ps, metadata.TopicPartition{Topic: topic, Partition: p})
		}
		return ps
	}
	leaders := map[int32]raft.NodeID{0: 2, 1: 2, 2: 3, 3: raft.NoNode}
	asked := map[raft.NodeID]int{}
	var network peertest.Network
	peer.Handle(network.Node(2), electionsService, func(_ context.Context, _ raft.NodeID, request election) (leaderships, error) {
		asked[2] = len(request.groups)
		return leaderships{{Topic: topic, Partition: 1}: 0}, nil
	})
	e := &Elections{
		peers: network.Node(1), image: metadata.NewImage,
		leader: func(id raft.GroupID) raft.Leadership { return raft.Leadership{Leader: leaders[id.Partition]} },
	}
	got := e.ElectPreferred(t.Context(), groups(0, 4))
	for p, want := range []error{nil, kerr.PreferredLeaderNotAvailable, kerr.RequestTimedOut, kerr.PreferredLeaderNotAvailable} {
		if !errors.Is(got[p], want) || (want == nil && got[p] != nil) {
			t.Errorf("partition %d: %v, want %v", p, got[p], want)
		}
	}
	if asked[2] != 2 {
		t.Errorf("asked %v", asked)
	}
}
