package queuecmd

import (
	"context"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/queue"
)

type extendCmd struct {
	receiptsCmd
	Visibility cli.Period `placeholder:"DURATION" help:"How long from now on (default: as the queue was created)."`
}

// Help is shown below the flags.
func (c *extendCmd) Help() string {
	return `The visibility timeout begins anew. Their receipts stay the same.

Example:
  balsa queue extend $receipt --visibility 10m`
}

// Run extends the visibility timeout of the messages.
func (c *extendCmd) Run(ctx context.Context, std *cli.Streams, command *kong.Context) error {
	warnOfZeroVisibility(std, command)
	return c.acknowledge(ctx, std, acknowledgement{kind: queue.Renew, span: c.Visibility.Duration(), past: "extended"})
}
