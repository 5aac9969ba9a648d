package queuecmd

import (
	"context"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/queue"
)

type promoteCmd struct{ chosenMessages }

// Help is shown below the flags.
func (c *promoteCmd) Help() string {
	return `This ends the delay of a message, or its wait for a retry. It keeps its id and its delivery count.

Examples:
  balsa queue promote mail/0@17
  balsa queue promote --queue mail --key user-17
  balsa queue peek mail --state delayed --ids --max 1000 | balsa queue promote -`
}

// Run promotes every message, also if that fails for some.
func (c *promoteCmd) Run(ctx context.Context, std *cli.Streams) error {
	return c.run(ctx, std, messageAction{"promote", "promoted", "", (*queue.Queues).Promote})
}
