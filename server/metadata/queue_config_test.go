package metadata

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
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
