package exchangecmd

import (
	"cmp"
	"context"
	"fmt"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/rules/routing"
)

// oneBinding is embedded by the commands that name a binding.
type oneBinding struct {
	oneExchange
	Queue    shortString `xor:"to" placeholder:"NAME" help:"Queue that gets the messages."`
	Stream   shortString `xor:"to" placeholder:"NAME" help:"Topic that keeps them for Kafka's consumers."`
	Exchange shortString `xor:"to" placeholder:"NAME" help:"Exchange that routes them further."`
	Key      shortString `short:"k" placeholder:"KEY" help:"Routing key; for a topic exchange a pattern with * and #."`
	argumentFlags
}

// Help is shown below the flags.
func (c *oneBinding) Help() string {
	return `The destination is in the same virtual host: with --vhost shop, --stream log is the topic shop--log.

` + argumentHelp
}

func (c *oneBinding) binding() (b *routing.Binding, err error) {
	to := string(cmp.Or(c.Queue, c.Stream, c.Exchange))
	if to == "" {
		return nil, cli.Usagef("", "name the destination with --queue, --stream or --exchange")
	}
	b = &routing.Binding{Source: c.name(), Destination: to, ToExchange: c.Exchange != "", Key: string(c.Key)}
	b.Arguments, err = c.table()
	return b, err
}

type bindCmd struct{ oneBinding }

// Run adds the binding. If it exists, the user becomes its owner.
func (c *bindCmd) Run(ctx context.Context, std *cli.Streams) error {
	b, err := c.binding()
	if err != nil {
		return err
	}
	return withSession(ctx, &c.Connection, func(ctx context.Context, s *session) error {
		if err := s.cluster.Bind(ctx, s.Topology, b); err != nil {
			return withHint(err)
		}
		fmt.Fprintf(std.Out, "bound %s to exchange %s\n", b.Destination, c.Name)
		if e := s.Exchange(b.Source); e != nil && e.Type == routing.Topic && b.Key == "" {
			cli.Warnf(std, "the binding matches only the empty routing key; --key '#' matches all")
		}
		return nil
	})
}

type unbindCmd struct {
	oneBinding
	IfExists bool `help:"Succeed if the binding is not there."`
}

// Run removes the binding.
func (c *unbindCmd) Run(ctx context.Context, std *cli.Streams) error {
	b, err := c.binding()
	if err != nil {
		return err
	}
	return withSession(ctx, &c.Connection, func(ctx context.Context, s *session) error {
		found := s.Alike(b)
		if len(found) == 0 && c.IfExists {
			fmt.Fprintln(std.Out, "the binding does not exist")
			return nil
		} else if len(found) == 0 {
			return cli.Failf("`balsa exchange describe` shows its bindings",
				"%s has no binding of %s with this key and these arguments", b.Source.AsExchange(), b.Destination)
		}
		if err := s.cluster.Unbind(ctx, s.Topology, b); err != nil {
			return withHint(err)
		}
		fmt.Fprintf(std.Out, "unbound %s from exchange %s\n", b.Destination, c.Name)
		return nil
	})
}
