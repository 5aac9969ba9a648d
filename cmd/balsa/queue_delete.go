package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"balsa/cmd/balsa/internal/ask"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/inspect"
	"balsa/cmd/balsa/internal/show"
	"balsa/cmd/balsa/internal/stdio"
	"balsa/protocol/queue"
)

type queueDeleteCmd struct {
	connect.Connection
	ask.Confirmation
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
func (c *queueDeleteCmd) Run(ctx context.Context, std *stdio.Streams) error {
	q, err := dialQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer q.close()
	if err := c.ConfirmLoss(ctx, std, c.loss(ctx, q)); err != nil {
		return err
	}
	ctx, cancel := q.limited(ctx)
	defer cancel()
	deleted, err := q.Delete(ctx, c.Name, c.DeadLetters)
	for _, name := range deleted.Queues {
		fmt.Fprintf(std.Out, "deleted queue %s\n", name)
	}
	for _, topic := range deleted.Kept {
		fmt.Fprintf(std.Err, "its dead letters stay in %s\n", topic)
	}
	if missing, ok := errors.AsType[*queue.NotFoundError](err); ok && c.IfExists && missing.Queue == c.Name {
		fmt.Fprintf(std.Out, "queue %s does not exist\n", c.Name)
		return nil
	}
	return inspect.ForDeletion(q.explain(ctx, err))
}

// loss names the messages and dead letters that would be deleted.
func (c *queueDeleteCmd) loss(ctx context.Context, q *queueClient) string {
	ctx, cancel := context.WithTimeout(ctx, countPatience)
	defer cancel()
	groups := countQueue(ctx, q, c.Name)
	messages, letters := unfinished(groups), int64(0)
	if c.DeadLetters {
		letters = storedLetters(ctx, q, groups)
	}
	loss := lossOf("queue "+c.Name, messages, "message")
	switch someLoss := cmp.Or(loss, "queue "+c.Name+" with 0 messages"); {
	case c.DeadLetters && (messages < 0 || letters < 0):
		return someLoss + " and all its dead letters"
	case letters > 0: // a dead-letter topic of another team stays
		return someLoss + " and up to " + show.Plural(letters, "dead letter")
	}
	return loss
}

// countQueue returns the numbers of a queue's groups. After an error they are unknown. If there is no
// such queue there are no groups, and the deletion itself reports that.
func countQueue(ctx context.Context, q *queueClient, name string) []queue.Stats {
	groups, err := q.Stats(ctx, name)
	_, missing := errors.AsType[*queue.NotFoundError](err)
	_, other := errors.AsType[*queue.NotQueueError](err)
	if err != nil && !missing && !other {
		return []queue.Stats{{Queue: name, Waiting: -1}}
	}
	return groups
}

// unfinished returns the number of messages that the slowest group still needs, or -1 if it is unknown.
func unfinished(groups []queue.Stats) (most int64) {
	for _, group := range groups {
		if group.Waiting < 0 {
			return -1
		}
		most = max(most, group.Waiting+max(group.InFlight, 0)+max(group.Delayed, 0))
	}
	return most
}

// storedLetters counts everything in the dead-letter topics of these groups, because whole topics are
// deleted. They may hold dead letters of earlier queues. It returns -1 if the number is unknown.
func storedLetters(ctx context.Context, q *queueClient, groups []queue.Stats) (sum int64) {
	own := map[string]int64{}
	for _, group := range groups {
		if group.DeadLetterTopic != "" {
			own[group.DeadLetterTopic] = group.DeadLetters
		}
	}
	for topic, n := range own {
		if readers, _ := q.Stats(ctx, topic); len(readers) > 0 {
			n = unfinished(readers)
		} else if partitions, err := q.Stored(ctx, topic); err == nil {
			n = 0
			for _, p := range partitions {
				n += p.Messages
			}
		}
		sum = addKnown(sum, n)
	}
	return sum
}
