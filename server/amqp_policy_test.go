package server

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/server/config"
	"balsa/server/platform"
	"balsa/test/harness"
	"balsa/test/harness/amqpclient"
)

func definitionsFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "definitions.json")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// All nodes load the file at once. Its policy holds for a queue that a client declares later.
func TestAMQPDefinitionsAtStart(t *testing.T) {
	file := definitionsFile(t, "\ufeff"+`{
		"policies": [{"name": "p", "pattern": "(?<!parked)$", "definition": {"dead-letter-exchange": "failed"}}],
		"exchanges": [{"name": "failed", "type": "fanout"}], "queues": [{"name": "parked"}],
		"bindings": [{"source": "failed", "destination": "parked"}]}`)
	ports, err := harness.FreePorts(3)
	if err != nil {
		t.Fatal(err)
	}
	nodes := make([]*Server, len(ports))
	for i := range nodes {
		c := configWithAMQP(t)
		c.NodeID, c.AMQPDefinitions = int32(i+1), file
		for j, port := range ports {
			c.Peers = append(c.Peers, config.Peer{ID: int32(j + 1), Address: fmt.Sprint("127.0.0.1:", port)})
		}
		nodes[i], _ = launch(t, platform.OS(), c)
	}
	<-nodes[2].Ready()
	n := connectAMQP(t, nodes[2])
	n.Do(&amqp.QueueDeclare{Queue: "parked", Passive: true}, &amqp.QueueDeclare{Queue: "later"})
	if err := n.Publish(amqpclient.Message{Key: "later", Body: "rejected"}); err != nil {
		t.Fatal(err)
	}
	n.Send(1, &amqp.BasicReject{Tag: n.Do(&amqp.BasicGet{Queue: "later"}).Method.(*amqp.BasicGetOK).Tag})
	n.Do(&amqp.BasicConsume{Queue: "parked"})
	n.wantDelivery("rejected")
}

// A time to live from a policy holds for the messages and dead letters that arrive while it applies.
func TestAMQPPolicyTTLSparesTheBacklog(t *testing.T) {
	s, _ := launch(t, platform.OS(), configWithAMQP(t))
	n := connectAMQP(t, s)
	n.declareWith("first", "old")
	n.declareWith("second", "older")
	n.declareWith("parked")
	for from, to := range map[string]string{"first": "second", "second": "parked"} {
		results, err := routing.Do(t.Context(), s.Client(s.self()).Request, routing.Operation{Entry: &routing.Policy{
			Name: routing.Name{VHost: "/", Name: from}, Pattern: from, ApplyTo: "queues",
			Definition: amqp.Table{}.With("message-ttl", int64(1)).With("dead-letter-exchange", "").
				With("dead-letter-routing-key", to),
		}})
		if err != nil || results[0] != nil {
			t.Fatal(err, results)
		}
	}
	n.must(n.Publish(amqpclient.Message{Key: "first", Body: "new"}))
	n.Do(&amqp.BasicConsume{Queue: "parked"})
	n.wantDelivery("new")
	n.wantBodies("first", "old")
	n.wantBodies("second", "older")
}

func TestMalformedDefinitionsStopTheStart(t *testing.T) {
	c := configWithAMQP(t)
	c.AMQPDefinitions = definitionsFile(t, "{\n,")
	if _, err := New(c, slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), "line 2") {
		t.Errorf("got %v", err)
	}
}
