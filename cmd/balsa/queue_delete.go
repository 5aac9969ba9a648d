package main

import (
	"context"
	"errors"
	"fmt"

	"balsa/protocol/queue"
)

type queueDeleteCmd struct {
	connection
	Name        string `arg:"" help:"Queue to delete, with its messages."`
	DeadLetters bool   `help:"Also delete its dead letters. Without this flag their topic is deleted only if it is empty."`
	IfExists    bool   `help:"Succeed if the queue is not there."`
}

// Help is shown below the flags.
func (c *queueDeleteCmd) Help() string {
	return `Groups that read no other topic are deleted with the queue. Nothing is deleted while one of them has members. If a member
joins at that very moment, some groups may be deleted already: after that they would get all messages again.

With ACLs, the dead-letter topic stays if the user who named it may not delete it: it may be the queue of another team.`
}

// Run prints the deleted queues, also if the command fails half-way.
func (c *queueDeleteCmd) Run(ctx context.Context, std *streams) error {
	q, ctx, done, err := c.limitedQueues(ctx)
	if err != nil {
		return err
	}
	defer done()
	deleted, err := q.Delete(ctx, c.Name, c.DeadLetters)
	for _, name := range deleted.Queues {
		fmt.Fprintf(std.out, "deleted queue %s\n", name)
	}
	for _, topic := range deleted.Kept {
		fmt.Fprintf(std.err, "its dead letters stay in %s\n", topic)
	}
	if missing, ok := errors.AsType[*queue.NotFoundError](err); ok && c.IfExists && missing.Queue == c.Name {
		fmt.Fprintf(std.out, "queue %s does not exist\n", c.Name)
		return nil
	}
	return q.explain(ctx, err)
}
