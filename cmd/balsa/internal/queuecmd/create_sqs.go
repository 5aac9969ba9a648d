package queuecmd

import (
	"cmp"
	"slices"
	"time"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/rules/queueing"
)

// AfterApply fills in the defaults of --sqs for the flags that are not given. kong calls it.
func (c *CreateCmd) AfterApply(command *kong.Context) error {
	if !c.SQS {
		return nil
	}
	given := func(flag string) bool {
		return slices.ContainsFunc(command.Path, func(p *kong.Path) bool {
			return p.Flag != nil && p.Flag.Name == flag
		})
	}
	c.Visibility = cmp.Or(c.Visibility, cli.Period(queueing.SQSVisibilitySeconds*time.Second))
	c.MaxInFlight = cmp.Or(c.MaxInFlight, queueing.SQSMaxInFlight)
	if !given("ttl") {
		c.TTL = cli.Period(queueing.SQSRetentionSeconds * time.Second)
	}
	if !given("fair") {
		c.Fair = !c.Ordered && !queueing.IsFifo(c.Name)
	}
	// Either flag stands for a redrive policy. SQS never deletes a message for its failures.
	if !c.DeadLetters.set && c.MaxDeliveries == 0 {
		c.NoDeadLetters, c.MaxDeliveries = true, queueing.SQSMaxDeliveries
	}
	return nil
}
