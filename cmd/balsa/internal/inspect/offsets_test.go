package inspect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A request that fails for one broker leaves the offsets of the others.
func TestAddUnanswered(t *testing.T) {
	request := kmsg.NewPtrListOffsetsRequest()
	topic, partition := kmsg.NewListOffsetsRequestTopic(), kmsg.NewListOffsetsRequestTopicPartition()
	topic.Topic, partition.Partition = "log", 1
	topic.Partitions = append(topic.Partitions, partition)
	request.Topics = append(request.Topics, topic)
	listed := kadm.ListedOffsets{"log": {0: {Topic: "log", Offset: 5}}}
	failed := &kadm.ShardErrors{Errs: []kadm.ShardError{{Req: request, Err: kerr.LeaderNotAvailable}}}
	if err := addUnanswered(listed, failed); err != nil {
		t.Fatal(err)
	}
	if OffsetOf(listed, "log", 0) != 5 || OffsetOf(listed, "log", 1) != -1 {
		t.Errorf("listed %+v", listed)
	}
	if err := ErrorOf(listed); err == nil || err.Error() != "partition log/1 has no leader that answers" {
		t.Errorf("the error is %v", err)
	}
	failed.Errs[0].Err = kerr.TopicAuthorizationFailed
	if err := addUnanswered(listed, failed); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("the error is %v", err)
	}
}

func TestAwaitsLeader(t *testing.T) {
	for err, want := range map[error]bool{
		kerr.LeaderNotAvailable: true, kerr.NotLeaderForPartition: true, io.EOF: true,
		kerr.UnknownTopicOrPartition: false, context.Canceled: false, // a deleted topic gets no leader
	} {
		if got := awaitsLeader(fmt.Errorf("list offsets: %w", err)); got != want {
			t.Errorf("%v: %v, want %v", err, got, want)
		}
	}
}
