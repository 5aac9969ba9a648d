//go:build compat

package compat

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"balsa/internal/amqp"
	"balsa/test/fixture"
	"balsa/test/harness"
	"balsa/test/harness/amqpclient"
)

// Release 0.3 cannot read exchanges, bindings and consumers in the metadata. They are refused until
// its last node is upgraded, and its queues keep their messages.
func TestAMQPNeedsAllNodes(t *testing.T) {
	t.Parallel()
	u := &upgrade{fixture.New(t, fixture.Options{Name: "amqp"}), build(t, "0.3"), current(t)}
	u.Use("", harness.Options{Nodes: 3, Binary: u.release.binary, Flags: []string{"--log-level", "warn"}})
	u.old("queue", "create", "jobs", "--partitions", "1")
	ports, err := harness.FreePorts(1)
	u.Must(err)
	first, options := u.Cluster.Nodes[0], amqpclient.Options{Address: fmt.Sprint("127.0.0.1:", ports[0])}
	first.Argv = append(first.Argv, "--amqp-listen", options.Address)
	call := func(methods ...amqp.Method) error {
		c, err := amqpclient.Dial(t, options)
		if err == nil {
			defer c.Drop()
			_, err = c.Call(methods...)
		}
		return err
	}
	declarations := []amqp.Method{
		&amqp.ExchangeDeclare{Exchange: "events", Type: "topic"},
		&amqp.QueueDeclare{Queue: "declared"},
		amqpclient.Bind("amq.fanout", "jobs", ""),
	}
	for _, node := range u.Cluster.Nodes[:2] {
		replace(u.Fixture, node, u.binary)
		u.old("queue", "send", "jobs", node.Name)
		for _, m := range append(declarations, &amqp.BasicConsume{Queue: "jobs", NoAck: true}) {
			err := call(m)
			if amqpclient.Code(err) != amqp.NotImplemented || !strings.Contains(err.Error(), "broker") {
				t.Errorf("after the upgrade of %s: %v, want %v and the reason", node.Name, err, amqp.NotImplemented)
			}
		}
		u.shows("declared", false, "topic", "list")
	}
	last := u.Cluster.Nodes[2]
	replace(u.Fixture, last, u.release.binary) // it still reads the metadata
	replace(u.Fixture, last, u.binary)

	u.Eventually("declare", timeout, func(context.Context) error { return call(declarations...) })
	c := amqpclient.Connect(t, options)
	u.Must(c.Publish(amqpclient.Message{Exchange: "amq.fanout", Body: "routed"}))
	if got, want := c.Drain("jobs"), []string{"node 1", "node 2", "routed"}; !slices.Equal(got, want) {
		t.Errorf("received %q, want %q", got, want)
	}
	u.Must(c.Publish(amqpclient.Message{Key: "declared", Body: "for the old command"}))
	if got := u.old("queue", "receive", "declared", "--format", "%v"); got != "for the old command" {
		t.Errorf("the released command has received %q", got)
	}
}
