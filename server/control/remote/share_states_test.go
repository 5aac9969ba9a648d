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
		topic := &metadata.Topic{ID: metadata.TopicID{1}, Partitions: make([]metadata.Partition, 1)}
		image := metadata.NewImage()
		image.SetTopic(topic)
		var network peertest.Network
		answers := []shareAnswer{{{Err: kerr.UnknownTopicOrPartition}}, {{Start: 7}}}
		peer.Handle(network.Node(2), shareStatesService, func(context.Context, raft.NodeID, shareRequest) (answer shareAnswer, _ error) {
			answer, answers = answers[0], answers[1:]
			return answer, nil
		})
		s := &ShareStates{Config{
			Peers: network.Node(1), Image: func() *metadata.Image { return image },
			Leader: func(metadata.TopicID, int32) raft.Leadership { return raft.Leadership{Leader: 2} },
		}}
		if got := s.Describe(t.Context(), "g", false,
			[]metadata.TopicPartition{{Topic: topic.ID}})[0]; got.Err != nil ||
			got.Start != 7 {
			t.Errorf("got %+v, want the second answer", got)
		}
	})
}

func TestDeleteSharePartitionsOfTheOffsetsTopic(t *testing.T) {
	s := &ShareStates{Config{Image: metadata.NewImage}}
	if err := s.Delete(t.Context(), "g", share.Epoch{},
		[]metadata.TopicPartition{{Topic: metadata.OffsetsTopicID}})[0]; err != nil {
		t.Error(err)
	}
}
