package remote

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/node/peer/peertest"
	"balsa/server/queue/share"
)

// A node that has just started does not know the latest topics. Its answer does not mean that the
// topic is gone.
func TestShareStatesOfANodeThatLags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		topic := &cluster.Topic{ID: cluster.TopicID{1}, Partitions: make([]cluster.Partition, 1)}
		image := cluster.NewImage()
		image.Topics[topic.ID] = topic
		var network peertest.Network
		answers := []shareAnswer{{{Err: kerr.UnknownTopicOrPartition}}, {{Start: 7}}}
		peer.Handle(network.Node(2), shareStatesService, func(context.Context, raft.NodeID, shareRequest) (answer shareAnswer, _ error) {
			answer, answers = answers[0], answers[1:]
			return answer, nil
		})
		s := &ShareStates{Config{
			Peers: network.Node(1), Image: func() *cluster.Image { return image },
			Leader: func(cluster.TopicID, int32) raft.Leadership { return raft.Leadership{Leader: 2} },
		}}
		if got := s.Describe(t.Context(), "g", false, []cluster.TopicPartition{{Topic: topic.ID}})[0]; got.Err != nil || got.Start != 7 {
			t.Errorf("got %+v, want the second answer", got)
		}
	})
}

func TestDeleteSharePartitionsOfTheOffsetsTopic(t *testing.T) {
	s := &ShareStates{Config{Image: cluster.NewImage}}
	if err := s.Delete(t.Context(), "g", share.Epoch{}, []cluster.TopicPartition{{Topic: cluster.OffsetsTopicID}})[0]; err != nil {
		t.Error(err)
	}
}
