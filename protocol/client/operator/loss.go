package operator

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"balsa/internal/human"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
)

// The functions of this file name the data that a deletion loses, such as "queue jobs with 3
// messages". The name is empty if nothing is lost. Data that cannot be counted is a loss, too.

// countTimeout limits the time for counting. Data without a leader can still be deleted.
const countTimeout = 2 * time.Second

// lossOf names something with the number of messages or records in it.
func lossOf(what string, n int64, unit string) string {
	switch {
	case n < 0:
		return what + " with all its " + unit + "s"
	case n > 0:
		return what + " with " + human.Plural(n, unit)
	}
	return ""
}

// TopicLoss names the records of topics, with those in the archive.
func (c *Cluster) TopicLoss(ctx context.Context, topics ...Topic) string {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	extents, _ := c.Extents(ctx, Uncommitted, topics...) // after an error all counts are unknown
	archived := c.Archived(ctx, topics...)
	var filled []string
	for i := range topics {
		if loss := lossOf("topic "+topics[i].Name, extents.Records(&topics[i]), "record"); loss != "" {
			if slices.ContainsFunc(topics[i].All(), func(p Partition) bool { return archived[p] != Extent{} }) {
				loss += " (on the disks and in the archive)"
			}
			filled = append(filled, loss)
		}
	}
	return strings.Join(filled, " and ")
}

// Loss names the offsets of a group, or the messages that a share group has not finished: a queue keeps
// a message only for its groups. It is empty for a group with members, whose deletion will be refused.
func (g *Group) Loss() string {
	if len(g.Members) > 0 {
		return ""
	}
	if g.Type != ShareGroup {
		if g.Err != nil || slices.ContainsFunc(g.Progress, func(p Progress) bool { return p.Committed >= 0 }) {
			return "group " + g.Name + " with its offsets"
		}
		return ""
	}
	var messages, inFlight int64
	for i := range g.Progress {
		inFlight += max(0, g.Progress[i].inFlight)
		messages = queueing.AddLag(messages, g.Progress[i].Lag)
	}
	loss := lossOf("group "+g.Name, messages, "message")
	if inFlight > 0 { // most workers of queues are no members
		loss += " (workers hold " + human.Plural(inFlight, "message") + " now)"
	}
	return loss
}

// QueueLoss names the messages and the schedules of a queue and, if they are deleted too, its dead
// letters.
func QueueLoss(ctx context.Context, q *queue.Queues, name string, withLetters bool) string {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	schedules := CountSchedules(ctx, q, name) // first, because counting messages may use up the time
	groups := countQueue(ctx, q, name)
	messages, letters := unfinished(groups), int64(0)
	if len(groups) == 0 && q.Exists(ctx, name) == nil { // the messages wait for the first group
		messages = storedMessages(ctx, q, name)
	}
	if withLetters {
		letters = storedLetters(ctx, q, groups)
	}
	loss := lossOf("queue "+name, messages, "message")
	if schedules > 0 {
		loss = cmp.Or(loss, "queue "+name+" with 0 messages") + " and " + human.Plural(schedules, "schedule")
	}
	switch someLoss := cmp.Or(loss, "queue "+name+" with 0 messages"); {
	case withLetters && (messages < 0 || letters < 0):
		return someLoss + " and all its dead letters"
	case letters > 0: // a dead-letter topic of another team stays
		return someLoss + " and up to " + human.Plural(letters, "dead letter")
	}
	return loss
}

// CountSchedules returns the number of a queue's schedules, or 0 if the client cannot read them.
func CountSchedules(ctx context.Context, q *queue.Queues, name string) int64 {
	if name == "" { // Schedules would list those of all queues
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	schedules, _ := q.Schedules(ctx, name)
	return int64(len(schedules))
}

// storedMessages counts all messages in a queue, or returns queueing.UnknownLag.
func storedMessages(ctx context.Context, q *queue.Queues, name string) (n int64) {
	partitions, err := q.Stored(ctx, name)
	if err != nil {
		return queueing.UnknownLag
	}
	for _, p := range partitions {
		n += p.Messages
	}
	return n
}

// SubscriptionLoss names the messages of a topic that a queue subscribes to and has not finished.
func SubscriptionLoss(ctx context.Context, q *queue.Queues, name, topic string) string {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	var messages int64
	for _, group := range countQueue(ctx, q, name) {
		if group.Waiting < 0 && len(group.Partitions) == 0 {
			messages = queueing.UnknownLag
		}
		for _, partition := range group.Partitions {
			if partition.Topic == topic {
				messages = queueing.AddLag(messages, partition.Lag)
			}
		}
	}
	return lossOf("the subscription of queue "+name, messages, "message")
}

// countQueue returns the numbers of a queue's groups. After an error they are unknown. If there is
// no such queue there are no groups, and the deletion itself reports that.
func countQueue(ctx context.Context, q *queue.Queues, name string) []queue.Stats {
	groups, err := q.Stats(ctx, name)
	_, missing := errors.AsType[*queue.NotFoundError](err)
	_, other := errors.AsType[*queue.NotQueueError](err)
	if err != nil && !missing && !other {
		return []queue.Stats{{Queue: name, Waiting: queueing.UnknownLag}}
	}
	return groups
}

// unfinished returns the number of messages that the slowest group still needs, or
// queueing.UnknownLag.
func unfinished(groups []queue.Stats) (most int64) {
	for _, group := range groups {
		if group.Waiting < 0 {
			return queueing.UnknownLag
		}
		most = max(most, group.Waiting+max(group.InFlight, 0)+max(group.Delayed, 0))
	}
	return most
}

// storedLetters counts everything in the dead-letter topics of these groups, because whole topics
// are deleted. They may hold dead letters of earlier queues. The sum may be queueing.UnknownLag.
func storedLetters(ctx context.Context, q *queue.Queues, groups []queue.Stats) (sum int64) {
	own := map[string]int64{}
	for _, group := range groups {
		if group.DeadLetterTopic != "" {
			own[group.DeadLetterTopic] = group.DeadLetters
		}
	}
	for topic, n := range own {
		if readers, _ := q.Stats(ctx, topic); len(readers) > 0 {
			n = unfinished(readers)
		} else if stored := storedMessages(ctx, q, topic); stored >= 0 {
			n = stored
		}
		sum = queueing.AddLag(sum, n)
	}
	return sum
}
