package main

import (
	"context"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/queue"
)

type queueAckCmd struct{ receiptsCmd }

// Help is shown below the flags.
func (c *queueAckCmd) Help() string {
	return `The exit code is 0 only if every message is acknowledged: then none of them is ever delivered again to this group.

Example:
  balsa queue receive jobs --max 100 --format '%r\n' | balsa queue ack -`
}

// Run acknowledges the messages.
func (c *queueAckCmd) Run(ctx context.Context, std *cli.Streams) error {
	return c.acknowledge(ctx, std, acknowledgement{kind: queue.Accept, past: "acknowledged"})
}
