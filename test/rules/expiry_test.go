//go:build e2e

package rules

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
)

// expires is long enough for a command to start on a slow machine.
const expires = 5 * time.Second

// TestExpiry plays x-expires and the policy's key with each way out. Only AMQP declares such queues, so
// they are no row of the table.
func TestExpiry(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	var running sync.WaitGroup
	for _, source := range []string{"argument", "policy"} {
		for _, out := range waysOut() {
			for _, partitions := range []int32{1, 6} {
				name := fmt.Sprintf("%s-%s-%d", source, out.name, partitions)
				running.Go(func() {
					t.Run(name, func(t *testing.T) {
						expiry(&cell{client: node.connect(t), out: out, partitions: partitions, name: name}, source)
					})
				})
			}
		}
	}
	running.Wait()
}

// expiry keeps a queue by holding a message, then by polling, and then leaves it.
func expiry(c *cell, source string) {
	declaration := &amqp.QueueDeclare{Queue: c.name, Durable: true}
	if source == "argument" {
		declaration.Arguments = amqp.Table{}.With(routing.ArgExpires, expires.Milliseconds())
	}
	owner := c.amqp()
	owner.Do(declaration, &amqp.BasicConsume{Queue: c.name, Consumer: "setup"})
	if source == "policy" {
		policy := &routing.Policy{
			Name: routing.Name{VHost: routing.DefaultVHost, Name: c.name}, Pattern: "^" + c.name + "$",
			ApplyTo: "queues", Definition: amqp.Table{}.With("expires", expires.Milliseconds()),
		}
		results, err := routing.Do(c.Context(), c.kafka().SeedBrokers()[0].Request, routing.Operation{Entry: policy})
		if err != nil || results[0] != nil {
			c.Fatal(err, results)
		}
	}
	if c.partitions > 1 {
		_, err := c.admin.UpdatePartitions(c.Context(), int(c.partitions), c.name)
		must(c, err)
		must(c, c.queues.Subscribe(c.Context(), c.name, c.name))
	}
	c.worker = c.out.start(c)
	owner.Do(&amqp.BasicCancel{Consumer: "setup"})

	c.reference(message{key: mainKey, value: "a"})
	receipts := c.take("a")
	time.Sleep(2 * expires)
	c.settle(queue.Accept, receipts)
	for begun := time.Now(); time.Since(begun) < 2*expires; time.Sleep(expires / 10) {
		c.take()
	}
	c.reference(message{key: mainKey, value: "b"})
	c.settle(queue.Accept, c.take("b"))
	c.eventually(func() error {
		if _, gone := errors.AsType[*queue.NotFoundError](c.queues.Exists(c.Context(), c.name)); !gone {
			return errors.New("the unused queue stays")
		}
		return nil
	})
}
