package queuecmd

import (
	"context"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/queue"
)

type ackCmd struct{ receiptsCmd }

// Help is shown below the flags.
func (c *ackCmd) Help() string {
	return `The exit code is 0 only if every message is acknowledged: then none of them is ever delivered again to this group.

Example:
  balsa queue receive jobs --max 100 --format '%r\n' | balsa queue ack -`
}

// Run acknowledges the messages.
func (c *ackCmd) Run(ctx context.Context, std *cli.Streams) error {
	return c.acknowledge(ctx, std, acknowledgement{kind: queue.Accept, past: "acknowledged"})
}
