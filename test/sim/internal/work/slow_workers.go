package work

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/internal/history"
)

// longJob is longer than the SQS port keeps a member without a call.
const longJob = 6 * time.Second

// SQS reads the group with the queue's name. The other kinds of clients have these.
func (q *queueWork) commandsGroup() string { return q.Topic + ".commands" }

func (q *queueWork) kafkaGroup() string { return q.Topic + ".kafka" }

// createBacklog sends more messages to the first partition than a worker takes during the load.
func (q *queueWork) createBacklog(c *Client) error {
	const backlog = 120
	jobs := make([]history.Event, backlog)
	for i, key := 0, q.keysOfPartitions("k")[0]; i < backlog; i++ {
		jobs[i] = history.Event{Op: history.Send, Topic: q.Topic, ID: c.newID(), Key: key, Offset: -1}
	}
	if len(q.sendAll(c, c.queues(), jobs)) < backlog {
		return errors.New("the backlog is not stored")
	}
	return nil
}

func (q *queueWork) startSlowWorkers() {
	q.writers(1, "sender", q.trickle)
	q.writers(1, "sqs-worker", func(c *Client) { workSlowly(c, newSQSReceiver(c)) })
	q.writers(1, "receiver", func(c *Client) { workSlowly(c, newCommandReceiver(c, q.commandsGroup())) })
	q.writers(1, "share-consumer", func(c *Client) { workSlowly(c, newSingleShareReceiver(c, q.kafkaGroup())) })
}

// newSingleShareReceiver returns a share consumer that fetches one record from each leader.
func newSingleShareReceiver(c *Client, group string) receiver {
	return newShareReceiver(c, group, kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict())
}

// trickle sends a few messages to the partitions without a backlog.
func (q *queueWork) trickle(c *Client) {
	queues, keys := c.queues(), q.keysOfPartitions("k")[1:]
	for c.next() && c.sleep(2*q.Pace) {
		q.sendAll(c, queues, []history.Event{{Op: history.Send, ID: c.newID(), Key: pick(keys...), Offset: -1}})
	}
}

// workSlowly takes one message at a time.
func workSlowly(c *Client, d receiver) {
	defer d.close()
	for c.next() {
		deliveries, err := d.receive(1, time.Second)
		c.complain("receive", err)
		for _, m := range deliveries {
			m.Label = history.Singly
			c.note(m.Event)
		}
		c.done(errors.Join(err, decide(c, d, history.Accept, 0, deliveries)))
		if !c.proving && rand.IntN(150) == 0 {
			c.sleep(longJob)
		}
	}
}
