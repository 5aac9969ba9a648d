package queuecmd

import (
	"context"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/queue"
)

type nackCmd struct {
	receiptsCmd
	Delay  cli.Period `xor:"how" placeholder:"DURATION" help:"Deliver the messages again after this time, up to 12h."`
	Reject bool       `xor:"how" help:"Never deliver them again: they become dead letters, if the queue keeps those."`
	Reason string     `placeholder:"TEXT" unbounded:"" help:"The worker's error, for peek and the dead letter."`
}

// Help is shown below the flags.
func (c *nackCmd) Help() string {
	return `A released message is delivered again, unless this was the last delivery that the queue allows.`
}

// Run releases or rejects the messages.
func (c *nackCmd) Run(ctx context.Context, std *cli.Streams) error {
	if c.Delay.Duration() > queue.MaxDelay {
		return cli.Usagef("a message can be held back for 12h at most", "--delay is too long")
	}
	past, failure := "given back", queue.Failure{Reason: c.Reason, Reject: c.Reject, Delay: c.Delay.Duration()}
	if c.Reject {
		past = "rejected"
	}
	return c.acknowledge(ctx, std, acknowledgement{failure: &failure, past: past})
}
