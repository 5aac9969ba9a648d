package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
)

type subscribeCmd struct {
	connect.Connection
	Name string `arg:"" queue:"" help:"Queue that gets the messages."`
	To   string `required:"" placeholder:"TOPIC" help:"Topic whose messages it gets, besides its own. It need not be a queue."`
	messageFilter
	FromStart bool `help:"Also deliver the messages that the topic has already."`
}

// Help is shown below the flags.
func (c *subscribeCmd) Help() string {
	return `No message is copied: the queue reads the topic itself, and remembers its position there.
If the queue is already subscribed to the topic, this command changes the subscription's filter.

Examples:
  balsa queue subscribe invoices --to orders --filter '{"type": ["invoice"]}'
  balsa queue subscribe berlin --to orders --pattern 'de.berlin.#'`
}

// Run adds the subscription.
func (c *subscribeCmd) Run(ctx context.Context, std *cli.Streams) error {
	if err := c.check(); err != nil {
		return err
	}
	if c.Name == c.To {
		return cli.Usagef("", "a queue has its own messages anyway")
	}
	q, ctx, done, err := limitedQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer done()
	s := queue.Subscription{Queue: c.Name, Topic: c.To, Filter: c.policy(), FromStart: c.FromStart}
	before, _ := q.Subscriptions(ctx, c.Name) // AddSubscription reports any error
	if err := q.AddSubscription(ctx, s); err != nil {
		if missing, ok := errors.AsType[*queue.NotFoundError](err); ok && missing.Queue == c.To {
			return cli.UnknownTopic(ctx, c.Operator(q.kafka), c.To)
		}
		return q.explainSubscription(ctx, err)
	}
	fmt.Fprintf(std.Out, "queue %s subscribes to %s\n", c.Name, c.To)
	if i := slices.IndexFunc(before, func(old queue.Subscription) bool { return old.Topic == c.To }); i >= 0 {
		c.tellChanges(std, before[i])
	}
	return nil
}

// tellChanges prints the effect of the flags on an existing subscription.
func (c *subscribeCmd) tellChanges(std *cli.Streams, old queue.Subscription) {
	if from, to := cmp.Or(old.Filter, "{}"), cmp.Or(c.policy(), "{}"); from != to {
		fmt.Fprintf(std.Out, "changed filter from %s to %s\n", from, to)
	}
	if c.FromStart {
		cli.Warnf(std, "--from-start does not change a subscription that exists, which goes on where it is; "+
			"to get the topic's messages again, first run `balsa queue unsubscribe %s %s`",
			safetext.Arguments(c.Name), safetext.Flag("--from", c.To))
	}
}

type unsubscribeCmd struct {
	connect.Connection
	cli.Confirmation
	Name string `arg:"" queue:"" help:"Queue that gets the messages."`
	From string `required:"" placeholder:"TOPIC" help:"Topic whose messages it shall get no more."`
}

// Help is shown below the flags.
func (c *unsubscribeCmd) Help() string {
	return `The queue stops delivering the topic's messages, even if they are waiting or in flight.
The topic itself keeps them.`
}

// Run ends the subscription.
func (c *unsubscribeCmd) Run(ctx context.Context, std *cli.Streams) error {
	q, err := dialQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer q.close()
	if err := c.ConfirmLoss(ctx, std, operator.SubscriptionLoss(ctx, q.Queues, c.Name, c.From)); err != nil {
		return err
	}
	ctx, cancel := q.limited(ctx)
	defer cancel()
	if err := q.RemoveSubscription(ctx, c.Name, c.From); err != nil {
		return q.explainSubscription(ctx, err)
	}
	fmt.Fprintf(std.Out, "queue %s no longer subscribes to %s\n", c.Name, c.From)
	return nil
}

func (q *queueClient) explainSubscription(ctx context.Context, err error) error {
	if _, ok := errors.AsType[*queue.NoSubscriptionError](err); ok {
		return cli.Failf("`balsa queue list` shows the subscriptions", "%w", err)
	}
	if errors.Is(err, kerr.NonEmptyGroup) {
		return cli.Failf("stop the share consumers of the group meanwhile; workers of balsa and SQS may go on",
			"%w", err)
	}
	return q.explain(ctx, err)
}
