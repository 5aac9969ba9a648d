package server

import (
	"errors"
	"net/url"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/queue"
)

func TestRightsOfStatesAndSettings(t *testing.T) {
	r := startRoles(t)
	r.allow("reader", kmsg.ACLResourceTypeTopic, "pay", kmsg.ACLOperationRead)
	for user, want := range map[string]error{
		"worker": nil, "observer": kerr.TopicAuthorizationFailed, "reader": kerr.GroupAuthorizationFailed,
	} {
		inspector, err := r.queues(user).Inspect(t.Context(), "pay", queue.Search{})
		if err != nil {
			t.Fatal(err)
		}
		if _, told, err := inspector.Match(t.Context(), &kgo.Record{}); !errors.Is(err, want) || told != (want == nil) {
			t.Errorf("%s asks for a state: %v, %v; want %v", user, told, err, want)
		}
		r.want(user+" changes", r.console(user, "/queues/pay/change", url.Values{"fair": {"true"}}), 403, "")
	}
	const settings = "/queues/pay/settings"
	r.want("the worker's settings", r.console("worker", settings, nil), 200, "30 seconds")
	r.want("the observer's", r.console("observer", settings, nil), 200, "may not see", "30 seconds", "pay.dead")
	r.want("a stranger's", r.console("stranger", settings, nil), 403, "")
}

// A MessageId of SQS finds its message in the queue's own topic, and in a subscribed one.
func TestFindByMessageID(t *testing.T) {
	r := startRoles(t)
	answer := r.sqs("root", "ReceiveMessage", `{"QueueUrl":"pay","WaitTimeSeconds":20}`) +
		r.sqs("root", "ReceiveMessage", `{"QueueUrl":"pay","WaitTimeSeconds":20}`)
	topics := map[string]bool{}
	for _, id := range regexp.MustCompile(`"MessageId":"(.+?)"`).FindAllStringSubmatch(answer, -1) {
		found, err := r.queues("root").Find(t.Context(), "pay", queue.Search{ID: id[1]}, 9)
		if err != nil || len(found) != 1 || found[0].State != queue.InFlight {
			t.Fatalf("%s finds %+v, %v", id[1], found, err)
		}
		topics[found[0].Topic] = true
	}
	if len(topics) != 2 {
		t.Errorf("found messages of %v after %s", topics, answer)
	}
}
