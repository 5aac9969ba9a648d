package queuecmd_test

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/broker"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/protocol/queue"
	"balsa/server/config"
	"balsa/server/sqs"
	"balsa/test/harness"
	"balsa/test/harness/sqsclient"
)

func TestFlagSQSMakesTheQueueOfCreateQueue(t *testing.T) {
	t.Parallel()
	address, brokers := harness.FreeAddress(t), harness.FreeAddress(t)
	k := clitest.NewBalsa(t, broker.Settings(func(c *config.Config) { c.SQSListen, c.Listen = address, brokers }))
	client := sqsclient.New(address)
	defer client.Close()
	kafka, err := kgo.NewClient(kgo.SeedBrokers(brokers))
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	settings := func(name string) queue.Settings {
		s, err := queue.New(kafka).Settings(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		delete(s.Topic, sqs.ConfigExtras) // the time of creation
		return s
	}
	const redrive = `{"deadLetterTargetArn": "arn:aws:sqs:us-east-1:000000000000:failed", "maxReceiveCount": 3}`
	k.Must("", "queue", "create", "failed", "--sqs")
	for name, test := range map[string]struct {
		flags      []string
		attributes map[string]string
	}{
		"plain":  {nil, map[string]string{"MessageRetentionPeriod": "345600", "VisibilityTimeout": "30"}},
		"a.fifo": {nil, map[string]string{"FifoQueue": "true"}},
		"own": {
			[]string{"--ttl=1h", "--visibility=1m", "--dead-letters=failed", "--max-deliveries=3"},
			map[string]string{"MessageRetentionPeriod": "3600", "VisibilityTimeout": "60", "RedrivePolicy": redrive},
		},
	} {
		k.Must("", append([]string{"queue", "create", name, "--sqs"}, test.flags...)...)
		for _, name := range []string{name, "sqs-" + name} {
			request := sqsclient.Fields{"QueueName": name, "Attributes": test.attributes}
			if err := client.Call(t.Context(), "CreateQueue", request, new(any)); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		if got, want := settings(name), settings("sqs-"+name); !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\n got %v\nwant %v", name, got, want)
		}
	}
}
