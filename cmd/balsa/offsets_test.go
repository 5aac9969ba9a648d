package main

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/clitest"
)

// A partition has no leader during an election. Commands wait for it.
func TestConsumeWaitsForLeader(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "log"))
	k.Produce(&kgo.Record{Topic: "log", Value: []byte("x")})
	refused := 0
	k.Cluster.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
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
	if got := k.Must("", "consume", "log", "--exit"); got != "x\n" || refused < 2 {
		t.Errorf("printed %q after %d requests", got, refused)
	}
}

// loseLeader makes partition 0 of a topic answer as during an election. It counts these answers.
func loseLeader(cluster *kfake.Cluster, name string) *atomic.Int32 {
	var refused atomic.Int32
	cluster.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		if req.(*kmsg.ListOffsetsRequest).Topics[0].Topic != name {
			return nil, nil, false
		}
		refused.Add(1)
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		partitions := []kmsg.ListOffsetsResponseTopicPartition{{ErrorCode: kerr.OffsetNotAvailable.Code}}
		resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: name, Partitions: partitions}}
		return resp, nil, true
	})
	return &refused
}

func TestResetDoesNotWaitForOtherTopics(t *testing.T) {
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "log", "lost"))
	k.Must("", "group", "reset-offsets", "g", "--topic", "lost", "--to-latest", "--execute")
	refused := loseLeader(k.Cluster, "lost")
	k.Must("", "group", "reset-offsets", "g", "--topic", "log", "--to-latest")
	if n := refused.Load(); n > 2 { // the start and the end
		t.Errorf("it asked %d times for a topic that it does not reset", n)
	}
}

// A partition without a leader ends a reader of its topic. Other topics stay readable.
func TestConsumeWithoutLeader(t *testing.T) {
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "log", "lost"))
	loseLeader(k.Cluster, "lost")
	k.Must("", "consume", "log", "--exit")
	_, stderr, _ := k.Balsa("", "consume", "lost", "--exit", "--timeout", "300ms")
	if !strings.Contains(stderr, "partition lost/0 has no leader that answers") {
		t.Errorf("printed %q", stderr)
	}
}
