package exchangecmd

import (
	"context"
	"fmt"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/protocol/rules/routing"
)

type deleteCmd struct {
	oneExchange
	cli.Confirmation
	IfUnused bool `help:"Fail if the exchange is the source of a binding."`
	IfExists bool `help:"Succeed if the exchange is not there."`
}

// Help is shown below the flags.
func (c *deleteCmd) Help() string {
	return `Queues keep their messages. If the exchange has bindings, the command asks first at a terminal.
Without a terminal it needs --yes.`
}

// Run deletes the exchange.
func (c *deleteCmd) Run(ctx context.Context, std *cli.Streams) error {
	// The time of the question must not count in --timeout.
	return withSession(ctx, &c.Connection, func(_ context.Context, s *session) error {
		e, entry := s.DescribeExchange(c.name()), &routing.Exchange{Name: c.name()}
		if e == nil && c.IfExists {
			fmt.Fprintf(std.Out, "exchange %s does not exist\n", c.Name)
			return nil
		} else if e == nil {
			return noExchange(c.name())
		}
		verb, loss := routing.Delete, ""
		if c.IfUnused {
			verb = routing.DeleteUnused
		} else if n := len(e.Bindings) + len(s.BindingsToExchange(c.name())); n > 0 && s.Has(entry) {
			loss = fmt.Sprintf("exchange %s with %s", c.Name, human.Plural(int64(n), "binding"))
		}
		if err := c.ConfirmLoss(ctx, std, loss); err != nil {
			return err
		}
		limited, cancel := context.WithTimeout(ctx, c.Timeout)
		defer cancel()
		if err := s.do(limited, verb, entry); err != nil {
			return err
		}
		fmt.Fprintf(std.Out, "deleted exchange %s\n", c.Name)
		return nil
	})
}
