//go:build e2e

package rules

import (
	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
)

// declareWithPolicy is create for a rule with a policy, which reaches only the queues that AMQP declares.
func (c *cell) declareWithPolicy() {
	c.amqp().Do(&amqp.QueueDeclare{Queue: c.name, Durable: true})
	if c.partitions > 1 {
		grown, err := c.admin.UpdatePartitions(c.Context(), int(c.partitions), c.name)
		must(c, err)
		must(c, grown.Error())
		must(c, c.queues.Subscribe(c.Context(), c.name, c.name))
	}
	letters := c.name + queue.DeadLetterSuffix
	_, err := c.queues.Change(c.Context(), queue.Change{
		Queue: c.name, Values: texts{"visibility": "1h", "dead-letters": letters},
	})
	must(c, err)
	c.deleteLater(letters)
	c.deleteLater(c.name)

	policy := &routing.Policy{Name: routing.Name{VHost: "/", Name: c.name}, Pattern: "^" + c.name + "$", ApplyTo: "all"}
	for key, value := range c.rule.policy {
		policy.Definition = policy.Definition.With(key, value)
	}
	send := c.kafka().SeedBrokers()[0].Request
	results, err := routing.Do(c.Context(), send, routing.Operation{Entry: policy})
	if err != nil || results[0] != nil {
		c.Fatalf("set the policy: %v, %v", results, err)
	}
}
