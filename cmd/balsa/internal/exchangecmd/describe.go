package exchangecmd

import (
	"context"
	"fmt"
	"slices"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/routing"
)

type describeCmd struct {
	oneExchange
	cli.Format
}

// description is the output of the command.
type description struct {
	*operator.Exchange

	Incoming []operator.Binding `json:"incoming_bindings"`
}

// Run shows the exchange, and the bindings to it and from it.
func (c *describeCmd) Run(ctx context.Context, std *cli.Streams) error {
	return withSessionAround(ctx, &c.Connection, new(c.name()), func(ctx context.Context, s *session) error {
		s.Topology = s.cluster.WithTraffic(ctx, s.Topology)
		name := c.name()
		if routing.NeedsHash(name.VHost) { // the topology lacks the prefix of a host without entries
			state, err := s.cluster.RoutingState(ctx, s.queues)
			if err != nil {
				return err
			}
			name = state.Resolve(name.VHost, name.Name)
		}
		d := description{s.DescribeExchange(name), s.BindingsToExchange(name)}
		if d.Exchange == nil {
			return noExchange(c.name())
		}
		if c.JSON() {
			return cli.PrintJSON(std.Out, d)
		}
		cli.PrintDeclaration(std.Out, d.Type+" exchange", &d.Declaration)
		if t := d.Traffic; t != nil {
			fmt.Fprintf(std.Out, "in %s  out %s  published %d  unroutable %d (%d returned to their publishers)\n",
				operator.Rate(t.In), operator.Rate(t.Out), t.Published, t.Unroutable, t.Returned)
		} else {
			fmt.Fprintln(std.Out, "its rates are unknown, because a node does not tell them")
		}
		if d.Name == "" {
			fmt.Fprintln(std.Out, "it routes each message to the queue that its routing key names")
			return nil
		}
		if d.ACLTopic != d.Name {
			fmt.Fprintf(std.Out, "in ACLs: topic %s\n", d.ACLTopic)
		}
		if prefix := name.TopicPrefix(); prefix != "" {
			fmt.Fprintf(std.Out, "prefix of its virtual host: %s\n", prefix)
		}
		cli.PrintBindings(std.Out, slices.Concat(d.Incoming, d.Bindings))
		return nil
	})
}
