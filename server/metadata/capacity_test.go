package metadata

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestTopicThatCannotBeHeldIsRefused: if a broker has no memory for the replicas, the request fails
// and says why.
func TestTopicThatCannotBeHeldIsRefused(t *testing.T) {
	w := newWorld(t, 3)
	w.decider.MaxReplicas = CoordinatorShards + 10 // each broker has a replica of every shard
	created := func(req kmsg.Request) []kmsg.CreateTopicsResponseTopic {
		return w.do(req).(*kmsg.CreateTopicsResponse).Topics
	}
	refused := func(what string, code int16, message *string) {
		t.Helper()
		if code != kerr.PolicyViolation.Code || message == nil || !strings.Contains(*message, "27 replicas") || !strings.Contains(*message, "memory for 26") {
			t.Errorf("%s: code %d, %v", what, code, message)
		}
	}
	// A refused topic does not count for the next topic of the request.
	answer := created(creation7(topicRequest("large", 11, 3), topicRequest("fits", 10, 3)))
	refused("a large topic", answer[0].ErrorCode, answer[0].ErrorMessage)
	if answer[1].ErrorCode != 0 {
		t.Errorf("a topic that fits: code %d", answer[1].ErrorCode)
	}
	answer = created(creation7(byHand("hand", []int32{2})))
	refused("by hand", answer[0].ErrorCode, answer[0].ErrorMessage)
	more := w.do(addPartitions("fits", 11)).(*kmsg.CreatePartitionsResponse).Topics[0]
	refused("more partitions", more.ErrorCode, more.ErrorMessage)
	more = w.do(addPartitions("fits", 11, []int32{1, 2, 3})).(*kmsg.CreatePartitionsResponse).Topics[0]
	refused("more partitions by hand", more.ErrorCode, more.ErrorMessage)
}

func TestMaxReplicasSetting(t *testing.T) {
	w := newWorld(t, 3)
	w.decider.Config.MaxReplicas = CoordinatorShards + 10
	answer := w.do(creation7(topicRequest("large", 11, 3), topicRequest("fits", 10, 3))).(*kmsg.CreateTopicsResponse).Topics
	if a := answer[0]; a.ErrorCode != kerr.PolicyViolation.Code || !strings.Contains(*a.ErrorMessage, "27 replicas of partitions, and max-replicas allows 26") {
		t.Errorf("one beyond the limit: %+v", a)
	}
	if answer[1].ErrorCode != 0 {
		t.Errorf("at the limit: code %d", answer[1].ErrorCode)
	}
	w.decider.Config.MaxReplicas = 0
	if a := w.do(creation7(topicRequest("large", 11, 3))).(*kmsg.CreateTopicsResponse).Topics[0]; a.ErrorCode != 0 {
		t.Errorf("without a limit: code %d", a.ErrorCode)
	}
}
