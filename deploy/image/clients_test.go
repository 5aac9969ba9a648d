//go:build compose

package main

import (
	"context"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/amqp"
	"balsa/test/harness/amqpclient"
	"balsa/test/harness/sqsclient"
)

// clientVariable has the protocol and the address for TestClient.
const clientVariable = "CLIENT_OF"

// fromHost sends messages to an address, and receives them, with a client library of Python.
func (p *project) fromHost(protocol, address string, more ...string) {
	p.t.Helper()
	must(p.t, python(p.t), append([]string{"testdata/client.py", protocol, address}, more...)...)
}

// fromContainer does the same in another container of the project. No registry is needed for its image.
func (p *project) fromContainer(protocol, address string) {
	p.t.Helper()
	docker(p.t, "run", "--rm", "--name", p.name+"-client", "--network", p.name+"_default", "--no-healthcheck",
		"--env", clientVariable+"="+protocol+" "+address, clientImage, "-test.run=^TestClient$", "-test.timeout=1m")
}

// TestClient is the program of fromContainer.
func TestClient(t *testing.T) {
	switch protocol, address, _ := strings.Cut(os.Getenv(clientVariable), " "); protocol {
	case "kafka":
		useKafka(t, address)
	case "amqp":
		c := amqpclient.Connect(t, amqpclient.Options{Address: address + ":5672", User: "app", Password: "secret"})
		c.Do(&amqp.ConfirmSelect{})
		if err := c.Publish(amqpclient.Message{Exchange: "shop", Key: "order.paid", Body: "paid"}); err != nil {
			t.Fatal(err)
		}
		if got := c.Drain("invoices"); !slices.Equal(got, []string{"paid"}) {
			t.Errorf("received %q", got)
		}
		checkPage(t, "http://guest:guest@"+address+":15672/api/queues", "invoices")
	case "sqs":
		useSQS(t, address)
	}
}

// useKafka writes to the three partitions of the topic orders, and reads the records in a new group.
func useKafka(t *testing.T, address string) {
	t.Helper()
	name, _ := os.Hostname()
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ConsumeTopics("orders"), kgo.ConsumerGroup(name))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for partition := range int32(3) {
		record := &kgo.Record{Topic: "orders", Partition: partition, Value: []byte(name)}
		if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for missing := 3; missing > 0; {
		for _, record := range client.PollFetches(t.Context()).Records() {
			if string(record.Value) == name {
				missing--
			}
		}
	}
}

func useSQS(t *testing.T, address string) {
	t.Helper()
	client := sqsclient.New(address)
	defer client.Close()
	var answer struct {
		QueueURL string
		Messages []struct{ Body, ReceiptHandle string }
	}
	call := func(action string, request sqsclient.Fields) {
		if err := client.Call(t.Context(), action, request, &answer); err != nil {
			t.Fatal(err)
		}
	}
	call("GetQueueUrl", sqsclient.Fields{"QueueName": "jobs"})
	call("SendMessage", sqsclient.Fields{"QueueUrl": answer.QueueURL, "MessageBody": "paid"})
	call("ReceiveMessage", sqsclient.Fields{"QueueUrl": answer.QueueURL, "WaitTimeSeconds": 5})
	if !strings.HasPrefix(answer.QueueURL, "http://"+address) || len(answer.Messages) != 1 {
		t.Errorf("received %+v", answer)
	}
}

// checkPage requires that a page names something.
func checkPage(t *testing.T, url, want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), commandTime)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(request) // without a proxy
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if page, _ := io.ReadAll(response.Body); !strings.Contains(string(page), want) {
		t.Errorf("%s lacks %s:\n%s", url, want, page)
	}
}
