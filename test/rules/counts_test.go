//go:build e2e

package rules

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/test/harness/amqpclient"
)

// awaitPage waits until a page of the admin port has a text.
func (c *client) awaitPage(path, text string) {
	c.Helper()
	c.eventually(func() error {
		r, err := http.NewRequestWithContext(c.Context(), http.MethodGet, "http://"+c.node.web+path, nil)
		must(c, err)
		if _, body := c.roundTrip(r); !strings.Contains(string(body), text) {
			return fmt.Errorf("%s lacks %q", path, text)
		}
		return nil
	})
}

func (c *client) mustCommand(args ...string) string {
	c.Helper()
	out, err := c.command(args...)
	must(c, err)
	return out
}

func TestMetricsWithoutWorkers(t *testing.T) {
	t.Parallel()
	c := startNode(t).connect(t)
	c.mustCommand("create", "unique", "-p", "1", "--unique", "--deduplicate", "content")
	c.mustCommand("send", "unique", "a", "a", "a", "b")
	c.mustCommand("create", "filtered", "-p", "1", "--pattern", "yes")
	c.mustCommand("send", "filtered", "-K", ":", "yes:1", "no:2", "no:3", "yes:4")
	for _, name := range []string{"unique", "filtered"} {
		c.awaitPage("/metrics", fmt.Sprintf("balsa_queue_messages{group=%q,state=\"waiting\",topic=%[1]q} 2\n", name))
	}
}

func TestDeadLettersBehindAnExchange(t *testing.T) {
	t.Parallel()
	c := startNode(t).connect(t)
	conn := c.amqp()
	route := amqp.Table{}.With("x-dead-letter-exchange", "amq.fanout").With("x-dead-letter-routing-key", "failed")
	conn.Do(&amqp.QueueDeclare{Queue: "parked", Durable: true}, amqpclient.Bind("amq.fanout", "parked", ""),
		&amqp.QueueDeclare{Queue: "work", Durable: true, Arguments: route})
	c.mustCommand("send", "work", "job")
	c.mustCommand("nack", "--reject", "--reason", "no ink", c.mustCommand("receive", "work", "--format", "%r"))
	c.awaitPage("/metrics", `balsa_dead_letters{topic="parked"} 1`)
	c.awaitPage("/queues/work/dead", "no ink")
	stats, err := c.queues.Stats(t.Context(), "parked", "work")
	if must(t, err); !stats[0].HoldsDeadLetters || stats[1].DeadLetters != 1 {
		t.Errorf("%+v", stats)
	}
	out, _ := exec.CommandContext(t.Context(), binary, "doctor", "--brokers", c.node.Address).CombinedOutput()
	if !strings.Contains(string(out), "dead letters wait: parked (1)") || strings.Contains(string(out), "start their") {
		t.Errorf("%s", out)
	}
	if out := c.mustCommand("dead-letters", "--errors", "parked"); !strings.Contains(out, "no ink") {
		t.Error(out)
	}
	c.mustCommand("redrive", "work")
	messages, err := c.queues.Receive(t.Context(), "work", queue.ReceiveOptions{Wait: waitTimeout})
	must(t, err)
	m := routing.MessageOf(messages[0].Record, "")
	if m.Exchange != "" || m.Key != "work" || len(m.Properties.Headers()) > 0 {
		t.Errorf("%+v", m)
	}
	c.awaitPage("/metrics", `balsa_dead_letters{topic="parked"} 0`)
}

// While no worker runs, a work queue behind a delay queue can look like its dead-letter queue.
func TestDiscardingKeepsJobsBehindADelayQueue(t *testing.T) {
	t.Parallel()
	c := startNode(t).connect(t)
	delay := amqp.Table{}.With("x-dead-letter-exchange", "").With("x-dead-letter-routing-key", "work")
	c.amqp().Do(&amqp.QueueDeclare{Queue: "work", Durable: true},
		&amqp.QueueDeclare{Queue: "later", Durable: true, Arguments: delay})
	c.mustCommand("send", "later", "--ttl", "1ms", "healthy")
	c.awaitPage("/metrics", `balsa_queue_messages{group="work",state="waiting",topic="work"} 1`)
	_, err := c.queues.Redrive(t.Context(), "later", queue.RedriveOptions{Discard: true})
	must(t, err)
	if out := c.mustCommand("peek", "work"); !strings.Contains(out, "healthy") {
		t.Error(out)
	}
}

func TestScriptPostponesItsJob(t *testing.T) {
	t.Parallel()
	c := startNode(t).connect(t)
	c.mustCommand("create", "jobs")
	c.mustCommand("send", "jobs", "job")
	c.mustCommand("receive", "jobs", "--max", "1", "--exec",
		binary+" queue nack --delay 1h $MESSAGE_RECEIPT --brokers "+c.node.Address)
	if out := c.mustCommand("peek", "jobs"); !strings.Contains(out, "delayed") {
		t.Error(out)
	}
}
