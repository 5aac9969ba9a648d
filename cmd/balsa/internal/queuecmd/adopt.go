package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/owned"
)

type adoptCmd struct {
	connect.Connection
	Names []string `arg:"" queue:"" name:"name" help:"Queues, or topics that a queue subscribes to."`
	Group string   `short:"g" placeholder:"NAME" help:"Group to adopt (default: the one with the queue's name)."`
}

// Help is shown below the flags.
func (c *adoptCmd) Help() string {
	return `With ACLs, each group has an owner: the user who set it up. The broker uses the owner's rights to keep
messages for the group, and to write its dead letters.

This command makes you the owner. Use it before the owner loses its rights, or when ` + "`balsa doctor`" + `
asks for it. Check the group's settings first, because the broker will then follow them with your rights.

The queue's own group comes with its bindings and its dead-letter exchange, if they have the same owner or a
deleted one. ` + "`balsa user adopt`" + ` takes all that a user owns, schedules too.

Examples:
  balsa queue adopt mail mail.dead
  balsa queue adopt events --group alerts`
}

// Run adopts one group after another, and stops at the first error.
func (c *adoptCmd) Run(ctx context.Context, std *cli.Streams) error {
	q, err := dialQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer q.close()
	for _, name := range c.Names {
		if err := c.adopt(ctx, std, q, name); err != nil {
			return err
		}
	}
	return nil
}

func (c *adoptCmd) adopt(ctx context.Context, std *cli.Streams, q *queueClient, topic string) error {
	ctx, cancel := q.limited(ctx)
	defer cancel()
	group := cmp.Or(c.Group, topic)
	things, err := q.thingsOf(ctx, topic)
	if err != nil {
		return err
	}
	deadLetters, err := q.Adopt(ctx, group, topic)
	if errors.Is(err, queue.ErrNoOwners) {
		return cli.Failf("only brokers with --secure or --authorize need owners", "%w", err)
	}
	if err != nil {
		return q.explain(ctx, err)
	}
	if deadLetters != "" {
		deadLetters = ", with its dead letters in " + deadLetters
	}
	if _, err := fmt.Fprintf(std.Out, "adopted group %s of %s%s\n", group, topic, deadLetters); err != nil {
		return fmt.Errorf("write output: %w", err)
	}
	if group != topic {
		return nil
	}
	return c.adoptRoutes(ctx, std, q, things)
}

// adoptRoutes adopts the routes among the things of a queue, and warns of all that stays dormant. It
// leaves a route whose owner has lost a right: somebody may have meant to end it.
func (c *adoptCmd) adoptRoutes(ctx context.Context, std *cli.Streams, q *queueClient, things owned.Things) error {
	isOwnGroup := func(t owned.Thing) bool { return t.Kind == owned.Hold && t.Group == t.Topic }
	at := slices.IndexFunc(things, isOwnGroup)
	for _, t := range things {
		sameOwner := at >= 0 && t.Owner == things[at].Owner
		switch {
		case t.Kind == owned.Link && t.Refusal == "" && (t.Deleted || sameOwner && t.Dormant == ""):
			if err := c.Operator(q.kafka).Adopt(ctx, q.Queues, t); err != nil {
				return fmt.Errorf("adopt %s: %w", t, err)
			}
			fmt.Fprintf(std.Out, "adopted %s\n", t)
		case t.Dormant != "" && (t.Kind == owned.Link || t.Kind == owned.Schedule):
			cli.Warnf(std, "%s stays dormant: %s; see `balsa user adopt --plan %s`",
				t, t.Dormant, safetext.Arguments(t.Owner))
		}
	}
	return nil
}

// thingsOf returns the owned things of a queue; none if the brokers do not tell them.
func (q *queueClient) thingsOf(ctx context.Context, name string) (owned.Things, error) {
	things, err := (&operator.Cluster{Client: q.kafka}).Owned(ctx, owned.Query{Topic: name})
	if errors.Is(err, queue.ErrNoOwners) {
		return nil, nil
	}
	return things, err
}
