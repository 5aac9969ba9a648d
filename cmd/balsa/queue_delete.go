package main

import (
	"context"
	"errors"
	"fmt"

	"balsa/protocol/queue"
)

type queueDeleteCmd struct {
	connection
	confirmation
	Name        string `arg:"" help:"Queue to delete, with its messages."`
	DeadLetters bool   `help:"Also delete its dead letters. Without this flag their topic is deleted only if it is empty."`
	IfExists    bool   `help:"Succeed if the queue is not there."`
}

// Help is shown below the flags.
func (c *queueDeleteCmd) Help() string {
	return `If the queue has messages, the command asks first at a terminal. In a script it warns and goes on.

Groups that read no other topic are deleted with the queue. Nothing is deleted while one of them has members. If a member
joins at that very moment, some groups may be deleted already: after that they would get all messages again.

With ACLs, the dead-letter topic stays if the user who named it may not both read and delete it: it may be the queue of another team.`
}

// Run prints the deleted queues, also if the command fails half-way.
func (c *queueDeleteCmd) Run(ctx context.Context, std *streams) error {
	q, err := c.queues(ctx)
	if err != nil {
		return err
	}
	defer q.close()
	if err := c.confirmLoss(ctx, std, c.loss(ctx, q)); err != nil {
		return err
	}
	ctx, cancel := q.limited(ctx)
	defer cancel()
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
	return forDeletion(q.explain(ctx, err))
}

// loss names the messages that would be deleted. It is empty if there are none, and if the deletion
// will fail because there is no such queue.
func (c *queueDeleteCmd) loss(ctx context.Context, q *queueClient) string {
	ctx, cancel := context.WithTimeout(ctx, countPatience)
	defer cancel()
	groups, err := q.Stats(ctx, c.Name)
	_, missing := errors.AsType[*queue.NotFoundError](err)
	_, other := errors.AsType[*queue.NotQueueError](err)
	if missing || other {
		return ""
	}
	if err != nil {
		return "queue " + c.Name + " with all its messages"
	}
	var messages, letters int64
	for _, group := range groups {
		messages = max(messages, group.Waiting+group.InFlight+group.Delayed)
		letters = max(letters, group.DeadLetters)
	}
	switch loss := "queue " + c.Name + " with " + plural(messages, "message"); {
	case c.DeadLetters && letters > 0:
		return loss + " and " + plural(letters, "dead letter")
	case messages > 0:
		return loss
	}
	return ""
}
