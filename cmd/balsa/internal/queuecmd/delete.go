package queuecmd

import (
	"context"
	"errors"
	"fmt"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
)

type deleteCmd struct {
	connect.Connection
	cli.Confirmation
	Name        string `arg:"" queue:"" help:"Queue to delete, with its messages and schedules."`
	DeadLetters bool   `help:"Also delete its dead letters. Without this flag their topic is deleted only if it is empty."`
	IfExists    bool   `help:"Succeed if the queue is not there."`
}

// Help is shown below the flags.
func (c *deleteCmd) Help() string {
	return `If the queue has messages or schedules, the command asks first at a terminal. A script needs --yes.

Groups that read no other topic are deleted with the queue. Nothing is deleted while one of them has members. If a member
joins at that very moment, some groups may be deleted already: after that they would get all messages again.

With ACLs, the dead-letter topic stays if the user who named it may not both read and delete it: it may be the queue of another team.`
}

// Run prints the deleted queues, also if the command fails half-way.
func (c *deleteCmd) Run(ctx context.Context, std *cli.Streams) error {
	q, err := dialQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer q.close()
	if err := c.ConfirmLoss(ctx, std, operator.QueueLoss(ctx, q.Queues, c.Name, c.DeadLetters)); err != nil {
		return err
	}
	schedules := operator.CountSchedules(ctx, q.Queues, c.Name)
	ctx, cancel := q.limited(ctx)
	defer cancel()
	deleted, err := q.Delete(ctx, c.Name, c.DeadLetters)
	for _, name := range deleted.Queues {
		fmt.Fprintf(std.Out, "deleted queue %s\n", q.label(name))
		if name == c.Name && schedules > 0 {
			fmt.Fprintf(std.Out, "deleted %s of queue %s\n", human.Plural(schedules, "schedule"), q.label(name))
		}
	}
	for _, topic := range deleted.Kept {
		fmt.Fprintf(std.Err, "its dead letters stay in %s\n", topic)
	}
	if missing, ok := errors.AsType[*queue.NotFoundError](err); ok && c.IfExists && missing.Queue == c.Name {
		fmt.Fprintf(std.Out, "queue %s does not exist\n", q.label(c.Name))
		return nil
	}
	return cli.WithDeletionHint(q.explain(ctx, err))
}
