package exchangecmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/client/operator"
)

type listCmd struct {
	connect.Connection
	cli.Format
	VHost shortString `name:"vhost" placeholder:"NAME" help:"Virtual host (default: all)."`
}

// Help is shown below the flags.
func (c *listCmd) Help() string {
	return `Built-in exchanges, such as amq.topic, are listed only if they have bindings or messages.

IN counts the messages a second that clients publish to the exchange, and OUT their copies for queues.
UNROUTABLE counts those that reached no queue since the nodes started. They are dashes while a node is silent.`
}

// Run lists the exchanges by virtual host and name.
func (c *listCmd) Run(ctx context.Context, std *cli.Streams) error {
	return withSession(ctx, &c.Connection, func(ctx context.Context, s *session) error {
		s.Topology = s.cluster.WithTraffic(ctx, s.Topology)
		all := []*operator.Exchange{}
		g := cli.NewGrid("vhost", "name", "type", "bindings", "flags", "in", "out", "unroutable")
		for _, name := range s.ExchangeNames() {
			if e := s.DescribeExchange(name); e != nil && (c.VHost == "" || e.VHost == string(c.VHost)) {
				all = append(all, e)
				t := cmp.Or(e.Traffic, &operator.ExchangeTraffic{In: -1, Out: -1, Unroutable: -1})
				g.Add(e.VHost, cmp.Or(e.Name, `""`), e.Type, len(e.Bindings), cmp.Or(strings.Join(e.Flags, ","), "-"),
					cli.Number(operator.Rate(t.In)), cli.Number(operator.Rate(t.Out)), cli.Count(t.Unroutable))
			}
		}
		switch {
		case c.JSON():
			return cli.PrintJSON(std.Out, all)
		case len(all) == 0:
			fmt.Fprintln(std.Err, "no exchanges; create one with `balsa exchange create NAME`")
		default:
			g.Print(std.Out)
		}
		return nil
	})
}
