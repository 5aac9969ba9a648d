package main

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A partition has no leader during an election. Commands wait for it.
func TestConsumeWaitsForLeader(t *testing.T) {
	k := newKafka(t, kfake.SeedTopics(1, "log"))
	k.produce(&kgo.Record{Topic: "log", Value: []byte("x")})
	refused := 0
	k.cluster.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.cluster.KeepControl()
		if refused++; refused > 1 {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		topic, partition := kmsg.NewListOffsetsResponseTopic(), kmsg.NewListOffsetsResponseTopicPartition()
		topic.Topic, partition.ErrorCode = "log", kerr.LeaderNotAvailable.Code
		topic.Partitions = append(topic.Partitions, partition)
		resp.Topics = append(resp.Topics, topic)
		return resp, nil, true
	})
	if got := k.must("", "consume", "log", "--exit"); got != "x\n" || refused < 2 {
		t.Errorf("printed %q after %d requests", got, refused)
	}
}
