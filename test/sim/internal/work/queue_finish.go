package work

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"balsa/protocol/queue"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// Finish counts the messages that are left, works them off, and reads the dead letters.
func (q *queueWork) Finish(c *Client) error {
	if err := q.endSchedules(c); err != nil {
		return err
	}
	c.sleep(longestDelay + time.Second) // locks end, and messages at their limit die
	if q.Stays() {
		q.awaitFreeing(c)
	}
	if err := q.endRules(c); err != nil {
		return err
	}
	if q.Has(plan.Backlog) {
		q.takeTurns(c)
	}
	for group := range q.groups() {
		// The numbers of a filtered group are only bounds, and those of expiring messages change.
		// Those of transactions include markers and aborted records.
		if err := q.empty(c, group, group == q.Topic && !q.Has(plan.Expiring) && !q.Has(plan.Transacted)); err != nil {
			return err
		}
	}
	return c.Await("read the dead letters of "+q.Topic, func(ctx context.Context) error { return q.noteDeaths(ctx, c) })
}

// empty accepts all messages of a group. With tally it compares their number with those that stats
// and metrics show before.
func (q *queueWork) empty(c *Client, group string, tally bool) error {
	noteTally := func(by string, n int) {
		if tally {
			c.note(history.Event{Op: history.Tally, Topic: q.Topic, Group: group, Label: by, Count: n, Offset: -1})
		}
	}
	err := c.Await("the locks in "+group+" do not end", func(ctx context.Context) error {
		stats, err := q.stats(ctx, c, group)
		if err != nil || stats.InFlight+stats.DeadLettering > 0 {
			return errors.Join(err, fmt.Errorf("%+v", stats))
		}
		waiting := int(stats.Waiting + stats.Delayed)
		alike := q.spec().Deduplicate == "" // metrics also count the offsets of repeated messages
		metrics, err := q.metrics(ctx, c, group)
		if tally && alike && err == nil && metrics != waiting && c.sleep(time.Second) {
			metrics, err = q.metrics(ctx, c, group) // a partition may have moved to a node that was asked already
		}
		if err == nil {
			noteTally("stats", waiting)
		}
		if err == nil && alike {
			noteTally("metrics", metrics)
		}
		return err
	})
	if err != nil {
		return err
	}
	worker := *c
	worker.topic = q.topic
	receiver, accepted := newCommandReceiver(&worker, group), map[string]bool{}
	err = c.Await("the workers cannot empty "+group, func(ctx context.Context) error {
		for {
			deliveries, err := receiver.receive(100, 0)
			for _, d := range deliveries {
				worker.note(d.Event)
				accepted[fmt.Sprint(d.Partition, d.Offset)] = true
			}
			if err = errors.Join(err, decide(&worker, receiver, history.Accept, 0, deliveries)); err != nil {
				return err
			}
			if len(deliveries) == 0 {
				break
			}
		}
		stats, err := q.stats(ctx, c, group)
		if err == nil && stats.Waiting+stats.InFlight+stats.Delayed+stats.DeadLettering != 0 {
			err = fmt.Errorf("%+v", stats)
		}
		return err
	})
	noteTally("the last worker", len(accepted))
	return err
}

func (q *queueWork) stats(ctx context.Context, c *Client, group string) (queue.Stats, error) {
	all, err := c.queues().Stats(ctx, q.Topic)
	for _, s := range all {
		if s.Group == group && s.Waiting >= 0 {
			return s, err
		}
	}
	return queue.Stats{}, errors.Join(err, fmt.Errorf("no numbers of %s in %+v", group, all))
}

// metrics adds up the messages of a group that the nodes show to Prometheus.
func (q *queueWork) metrics(ctx context.Context, c *Client, group string) (sum int, err error) {
	client := http.Client{Transport: &http.Transport{DialContext: c.dial, DisableKeepAlives: true, DisableCompression: true}}
	for _, n := range q.Cluster.Nodes() {
		resp, err := client.Do(must(http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Admin+"/metrics", nil)))
		if err != nil {
			return 0, err
		}
		page, err := io.ReadAll(resp.Body)
		if err = errors.Join(err, resp.Body.Close()); err != nil {
			return 0, err
		}
		for line := range strings.Lines(string(page)) {
			if strings.HasPrefix(line, "balsa_queue_messages{") && strings.Contains(line, fmt.Sprintf("group=%q", group)) {
				value, err := strconv.Atoi(strings.Fields(line)[1])
				if err != nil {
					return 0, err
				}
				sum += value
			}
		}
	}
	return sum, nil
}

func (q *queueWork) noteDeaths(ctx context.Context, c *Client) error {
	letters, err := c.queues().DeadLetters(ctx, q.Topic, queue.LetterFilter{})
	if err != nil {
		return err
	}
	const all = 100_000
	redriven, err := c.queues().Peek(ctx, q.redriven(), "", all)
	if err != nil {
		return err
	}
	for _, l := range letters.Letters {
		c.note(history.Event{
			Op: history.Dead, End: l.At.Sub(time.Now().Add(-c.History.Now())) + time.Millisecond, Topic: q.Topic, ID: history.IDOf(l.Record.Value),
			Partition: int32(l.Partition), Offset: l.Offset, Group: l.Group, Count: int(l.Deliveries), Label: l.Reason,
		})
	}
	for _, r := range redriven {
		c.note(history.Event{Op: history.Dead, Topic: q.Topic, ID: history.IDOf(r.Value), Offset: -1, Label: "redriven"})
	}
	return nil
}
