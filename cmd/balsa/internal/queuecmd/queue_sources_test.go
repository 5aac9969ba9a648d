package queuecmd_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/clitest"
	"balsa/protocol/queue"
)

func TestPolicysTTLIsShown(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must(`{"queues":[{"name":"q"}],"policies":[{"name":"p","definition":{"message-ttl":3600000}}]}`,
		"import", "rabbitmq", "-")
	if s, err := queues(k).Settings(t.Context(), "q"); err != nil || s.PolicyTTL != "3600000" {
		t.Errorf("the policy's TTL is %q: %v", s.PolicyTTL, err)
	}
	// A message from before the policy may be older than the longer time.
	k.Says("", "queue alter q --ttl 2h --plan", "have waited for 2 hours", "keep the time that the policy")
}

func queues(k *clitest.Kafka) *queue.Queues {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(k.Brokers, ",")...))
	if err != nil {
		k.Fatal(err)
	}
	k.Cleanup(client.Close)
	return queue.New(client)
}

func TestSourcesOfSettings(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewBalsa(t)}
	const file = `{"queues":[{"name":"q","arguments":{"x-max-length":5,"x-overflow":"drop-head"}}],
		"policies":[{"name":"p","pattern":"q","definition":{"max-length":1,"message-ttl":3600000}}]}`
	s.Run(file, "import", "rabbitmq", "-")
	s.Commands("queue alter q --max-messages 1 --ttl none", `policy set p q {"max-length":2}`,
		"queue alter q --max-messages none", "queue send q a b c", `policy set cap q {"max-length":4} --operator`,
		"queue alter q --max-messages 9", "queue alter q --max-messages= --ttl=")
	q := queues(s.Kafka)
	for poll := time.Tick(20 * time.Millisecond); ; <-poll { // the leader drops the oldest message a moment later
		if stats, err := q.Stats(t.Context(), "q"); err != nil || stats[0].Waiting == 2 {
			clitest.Succeed(t, err)
			break
		}
	}
	s.Commands("policy delete p")
	s.Says("", "queue describe q", "operator policy 'cap'", "argument")
	s.Says("", "queue describe q -o json", `"max-messages"`, `"policy": "cap"`)
	s.Run(file, "import", "rabbitmq", "-")
	s.Must("", "queue", "purge", "q", "--yes") // its output depends on when the dropped message is deleted
	s.Run(file, "import", "rabbitmq", "-")
	clitest.Golden(t, "sources", clitest.Varying.ReplaceAllString(s.Text.String(), "…"))
}
