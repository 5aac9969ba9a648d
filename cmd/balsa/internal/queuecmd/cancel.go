package queuecmd

import (
	"context"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/queue"
)

type cancelCmd struct {
	chosenMessages
	Running bool `help:"Also those that a worker has: it goes on, but they are not retried."`
}

// Help is shown below the flags.
func (c *cancelCmd) Help() string {
	return `No group gets a cancelled message afterwards, and it does not become a dead letter.
` + "`balsa queue send --ids` and `balsa queue peek --ids`" + ` show the ids.

Examples:
  balsa queue cancel mail/0@17
  balsa queue cancel --queue mail --key user-17 --running
  balsa queue cancel --queue mail 5f0c1b1e-7a43-8c11-9d27-0b6f3c1e2a90`
}

// Run cancels every message, also if that fails for some.
func (c *cancelCmd) Run(ctx context.Context, std *cli.Streams) error {
	action := messageAction{"cancel", "cancelled", "--running prevents its retries", (*queue.Queues).Cancel}
	if c.Running {
		action.do = (*queue.Queues).CancelRunning
	}
	return c.run(ctx, std, action)
}
