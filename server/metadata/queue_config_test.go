package metadata

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
)

func TestConfigsOfQueuesNeedAQueue(t *testing.T) {
	w := newWorld(t, 1)
	for i, c := range []struct {
		configs []string
		valid   bool
	}{
		{[]string{"queue.delay.ms", "1000"}, false},
		{[]string{"queue.delay.ms", "1000", "cleanup.policy", "delete"}, false},
		{[]string{"queue.delay.ms", "43200000", "cleanup.policy", "ack,delete"}, true},
		{[]string{"queue.delay.ms", "43200001", "cleanup.policy", "ack"}, false},
		{[]string{"sqs.attributes", `{"tags":{}}`, "cleanup.policy", "ack"}, true},
		{[]string{"sqs.attributes", `[]`, "cleanup.policy", "ack"}, false},
	} {
		r := w.tryCreate(topicRequest(fmt.Sprint("t", i), 1, 1, c.configs...))
		if valid := r.ErrorCode == 0; valid != c.valid || !valid && r.ErrorCode != kerr.InvalidConfig.Code {
			t.Errorf("%v: code %d, %s", c.configs, r.ErrorCode, text(r.ErrorMessage))
		}
	}
	w.create("q", 1, 1, "cleanup.policy", "ack", "queue.delay.ms", "1000")
	if r := w.alter(onTopic, "q", "cleanup.policy=delete"); r.ErrorCode != kerr.InvalidConfig.Code {
		t.Errorf("a queue with a delay became another topic: %d", r.ErrorCode)
	}
}

// A cluster of an earlier release gets queue.version with the first config that needs it. Until all
// brokers support it, the config is refused.
func TestConfigRaisesItsFeature(t *testing.T) {
	w := newWorld(t, 1)
	w.create("q", 1, 1, "cleanup.policy", "ack")
	w.apply([]Record{FeatureSet{Name: FeatureQueue}})
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = append(create.Topics, topicRequest("p", 1, 1, "cleanup.policy", "ack", "queue.delay.ms", "1"))
	for _, req := range []kmsg.Request{create, incremental(onTopic, "q", "queue.delay.ms=1")} {
		want := FeatureSet{Name: FeatureQueue, Level: 1}
		d, err := w.decider.Decide(w.image, req)
		if err != nil || !slices.Equal(d.Raises, []FeatureSet{want}) || d.Records[0] != Record(want) {
			t.Errorf("%T: raises %v, %v", req, d.Raises, err)
		}
		old := &OldBroker{ID: 3, Feature: FeatureQueue, Reason: "does not support this feature."}
		if _, err := w.decider.DecideFor(w.image, req, acl.Anonymous, old); err == nil || !strings.Contains(err.Error(), "Broker 3") {
			t.Errorf("%T with an old broker: %v", req, err)
		}
	}
	for _, req := range []kmsg.Request{incremental(onTopic, "q", "retention.ms=1"), incremental(onTopic, "q", "-queue.delay.ms")} {
		if d, err := w.decider.Decide(w.image, req); err != nil || len(d.Raises) > 0 {
			t.Errorf("raises %v, %v", d.Raises, err)
		}
	}
	// For queues of SQS clients all brokers must know which delivery a receipt is of.
	if d, err := w.decider.Decide(w.image, incremental(onTopic, "q", "sqs.attributes={}")); err != nil || !slices.Equal(d.Raises, []FeatureSet{{Name: FeatureQueue, Level: 2}}) {
		t.Errorf("raises %v, %v", d.Raises, err)
	}
}
