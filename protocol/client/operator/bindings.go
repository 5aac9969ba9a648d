package operator

import (
	"context"

	"balsa/protocol/rules/routing"
)

// Alike returns the stored bindings that people see as b. Clients choose the widths of numbers in
// the arguments, and those tell bindings apart.
func (t Topology) Alike(b *routing.Binding) (found []*routing.Binding) {
	source := b.Source
	if !source.Hashed {
		source = t.Name(source.VHost, source.Name)
	}
	for other := range t.BindingsFrom(source) {
		if other.Destination == b.Destination && other.ToExchange == b.ToExchange && other.Key == b.Key &&
			Arguments(other.Arguments) == Arguments(b.Arguments) {
			found = append(found, other)
		}
	}
	return found
}

// Bind adds a binding to the topology t. If one like it exists, the client becomes its owner. The
// brokers' refusal is an *amqp.Error.
func (c *Cluster) Bind(ctx context.Context, t Topology, b *routing.Binding) error {
	return c.AlterEntry(ctx, routing.Declare, append(t.Alike(b), b)[0])
}

// Unbind removes all bindings of t that are like b. The brokers' refusal is an *amqp.Error.
func (c *Cluster) Unbind(ctx context.Context, t Topology, b *routing.Binding) error {
	for _, stored := range t.Alike(b) {
		if err := c.AlterEntry(ctx, routing.Delete, stored); err != nil {
			return err
		}
	}
	return nil
}

// AlterEntry is AlterTopology for one operation. The brokers' refusal is an *amqp.Error.
func (c *Cluster) AlterEntry(ctx context.Context, verb routing.Verb, entry routing.Entry) error {
	results, err := c.AlterTopology(ctx, routing.Operation{Verb: verb, Entry: entry})
	if err != nil || results[0] == nil {
		return err
	}
	return results[0]
}
