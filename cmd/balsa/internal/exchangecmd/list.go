package exchangecmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/client/operator"
)

type listCmd struct {
	connect.Connection
	cli.Format
	VHost shortString `name:"vhost" placeholder:"NAME" help:"Virtual host (default: all)."`
}

// Help is shown below the flags.
func (c *listCmd) Help() string {
	return "Built-in exchanges, such as amq.topic, are listed only if they have bindings."
}

// Run lists the exchanges by virtual host and name.
func (c *listCmd) Run(ctx context.Context, std *cli.Streams) error {
	return withSession(ctx, &c.Connection, func(_ context.Context, s *session) error {
		all, g := []*operator.Exchange{}, cli.NewGrid("vhost", "name", "type", "bindings", "flags")
		for _, name := range s.ExchangeNames() {
			if e := s.DescribeExchange(name); e != nil && (c.VHost == "" || e.VHost == string(c.VHost)) {
				all = append(all, e)
				g.Add(e.VHost, e.Name, e.Type, len(e.Bindings), cmp.Or(strings.Join(e.Flags, ","), "-"))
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
