package work

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"balsa/protocol/queue"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// The limits of a key, unless it has an exception.
const (
	keyInFlight = 2
	keyRate     = 5
	ratePeriod  = 2 * time.Second
	// configLag is how long a changed limit takes to reach the leaders if there are no faults.
	configLag = time.Second
)

// The messages have so many keys. The first two can have exceptions, and the last two long delays.
const keys = 6

func keyName(number int) string { return "k" + strconv.Itoa(number) }

func (q *queueWork) backlogGroup() string { return q.Topic + ".backlog" }

// addRules completes the spec of a queue.
func (q *queueWork) addRules(spec *queue.Spec) {
	spec.Fair = q.Has(plan.Fair)
	if q.Has(plan.PerKey) {
		spec.PerKey = strconv.Itoa(keyInFlight)
	}
	if q.Has(plan.Rated) {
		spec.Rate = rateText(keyRate)
	}
	if q.Has(plan.Unique) {
		spec.Unique, spec.Window = true, 0
	}
}

func rateText(count int) string { return fmt.Sprintf("%d/%v", count, ratePeriod) }

// createRules adds the Backlog group, the first exceptions and the schedules to a queue.
func (q *queueWork) createRules(c *Client) error {
	if q.Has(plan.Backlog) {
		spec := q.spec()
		spec.IfNotExists, spec.Groups, spec.Rate = true, []string{q.backlogGroup()}, ""
		if q.Has(plan.Filtered) {
			spec.Filter = fmt.Sprintf(`{%q: [%q]}`, labelHeader, red)
		}
		if _, err := c.queues().Create(c.Ctx, spec); err != nil {
			return err
		}
	}
	for group := range q.groups() {
		for number := range keys {
			key, limit := keyName(number), q.usualLimit(group)
			if q.Has(plan.Exceptions) && group == q.Topic && number < 2 {
				// The first key is paused. The limits begin low, because after a fault any earlier one may apply.
				if err := q.setLimit(c, key, keyLimit{number, 2}); err != nil {
					return err
				}
			} else if limit != (keyLimit{history.NoLimit, history.NoLimit}) {
				for _, call := range q.beginLimit(c, group, key, limit) {
					_ = call.end(nil)
				}
			}
		}
	}
	if q.Has(plan.PerKey) || q.Has(plan.Rated) || q.Has(plan.Exceptions) {
		c.sleep(configLag)
	}
	return q.createSchedules(c)
}

// keyLimit has the limits of a key. Each may be history.NoLimit.
type keyLimit struct{ inFlight, rate int }

func (q *queueWork) usualLimit(group string) keyLimit {
	l := keyLimit{history.NoLimit, history.NoLimit}
	if q.Has(plan.PerKey) {
		l.inFlight = keyInFlight
	}
	if q.Has(plan.Rated) && group != q.backlogGroup() {
		l.rate = keyRate
	}
	return l
}

func (q *queueWork) beginLimit(c *Client, group, key string, l keyLimit) []call {
	begin := func(kind string, count int) call {
		return c.begin(history.Event{Op: history.Limit, Topic: q.Topic, Group: group, Key: key, Label: kind, Count: count, Offset: -1})
	}
	return []call{begin(history.InFlight, l.inFlight), begin(history.Rate, l.rate)}
}

// changeLimit records a change of a key's limits in the queue's first group.
func (q *queueWork) changeLimit(c *Client, key string, l keyLimit, change func() error) error {
	calls := q.beginLimit(c, q.Topic, key, l)
	err := change()
	return errors.Join(calls[0].end(err), calls[1].end(err))
}

func (q *queueWork) setLimit(c *Client, key string, l keyLimit) error {
	return q.changeLimit(c, key, l, func() error {
		return c.queues().SetLimit(c.Ctx, q.Topic, queue.Limit{Group: q.Topic, Key: key, PerKey: strconv.Itoa(l.inFlight), Rate: rateText(l.rate)})
	})
}

func (q *queueWork) resetLimit(c *Client, key string) error {
	return q.changeLimit(c, key, q.usualLimit(q.Topic), func() error { return c.queues().ResetLimit(c.Ctx, q.Topic, q.Topic, key) })
}

// changeExceptions is an operator who changes the limits of two keys every few seconds.
func (q *queueWork) changeExceptions(c *Client) {
	for c.sleep(time.Second+rand.N(3*time.Second)) && c.loads(0) {
		if key := keyName(rand.IntN(2)); rand.IntN(5) == 0 {
			_ = q.resetLimit(c, key)
		} else {
			_ = q.setLimit(c, key, keyLimit{pick(0, 1, 1, 3), pick(1, 2, 2, 8)})
		}
	}
}

// pause pauses all groups of the queue for some time.
func (q *queueWork) pause(c *Client, during time.Duration) error {
	call := c.begin(history.Event{Op: history.Pause, Topic: q.Topic, Span: during, Offset: -1})
	_, err := c.queues().Pause(c.Ctx, q.Topic, "")
	err = call.end(err)
	c.sleep(during)
	return errors.Join(err, c.Await("resume "+q.Topic, func(ctx context.Context) error { return q.resume(ctx, c) }))
}

func (q *queueWork) resume(ctx context.Context, c *Client) error {
	_, err := c.queues().Resume(ctx, q.Topic, "")
	return err
}

// endRules lets a last worker empty the queue in a short time. The usual limit in flight stays.
func (q *queueWork) endRules(c *Client) (err error) {
	await := func(what string, try func(context.Context) error) {
		err = errors.Join(err, c.Await(what+" of "+q.Topic, try))
	}
	if q.Has(plan.Exceptions) {
		await("remove the exceptions", func(context.Context) error {
			return errors.Join(q.resetLimit(c, keyName(0)), q.resetLimit(c, keyName(1)))
		})
	}
	if q.Has(plan.Rated) {
		const ample = 10_000
		for group := range q.groups() {
			for number := range keys { // they have no end, so they replace no earlier limit
				c.begin(history.Event{Op: history.Limit, Topic: q.Topic, Group: group, Key: keyName(number), Label: history.Rate, Count: ample, Offset: -1})
			}
			if group != q.backlogGroup() {
				await("raise the rate", func(ctx context.Context) error {
					return c.queues().SetLimit(ctx, q.Topic, queue.Limit{Group: group, Rate: rateText(ample)})
				})
			}
		}
	}
	// A pause without an answer may have come late, and a backup may have one.
	if (q.Plan.Has(plan.PauseQueue) || q.Plan.HasBackup()) && !q.Has(plan.Inherited) {
		await("end the pause", func(ctx context.Context) error { return q.resume(ctx, c) })
	}
	if q.Has(plan.PausedJobs) {
		await("resume the jobs that stay", func(context.Context) error { return q.resumeStaying(c) })
	}
	if q.Has(plan.FarDelays) || q.Has(plan.FarJobs) {
		await("cancel the long delays", func(ctx context.Context) error { return q.cancelFar(ctx, c) })
	}
	return err
}

// cancel cancels a message for all groups. The message has its ID and its place.
func (q *queueWork) cancel(c *Client, m history.Event) error {
	calls := map[string]call{}
	for group := range q.groups() {
		calls[group] = c.begin(history.Event{Op: history.Cancel, Topic: q.Topic, Group: group, ID: m.ID, Partition: m.Partition, Offset: m.Offset})
	}
	results, err := c.queues().Cancel(c.Ctx, queue.ID{Queue: q.Topic, Place: queue.Place{Partition: m.Partition, Offset: m.Offset}})
	var result queue.Cancellation
	if err == nil {
		if result = results[0]; !errors.Is(result.Err, queue.ErrInFlight) && !errors.Is(result.Err, queue.ErrDone) {
			err = result.Err
		}
	}
	for group, call := range calls {
		switch {
		case slices.Contains(result.Groups, group) && !result.Unsure:
			_ = call.end(nil)
		case slices.Contains(result.Done, group):
			q.History.Update(call.number, func(e *history.Event) { e.Outcome, e.End = history.Failed, q.History.Now() })
		case err != nil:
			_ = call.end(err)
		}
	}
	return err
}

// cancelFar cancels the messages with long delays that the groups still have.
func (q *queueWork) cancelFar(ctx context.Context, c *Client) error {
	far := map[string]bool{}
	for _, e := range q.History.Of(q.Topic) {
		if e.Op == history.Send && e.Span > longestDelay {
			far[e.ID] = true
		}
	}
	for group := range q.groups() {
		const all = 100_000
		records, err := c.queues().Peek(ctx, q.Topic, group, all)
		for _, r := range records {
			if m := eventOf(history.Cancel, r); far[m.ID] {
				err = errors.Join(err, q.cancel(c, m))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// takeTurns receives single messages of the Backlog group. It records them as turns if one leader has
// answered all calls: the next leader begins the turns anew, and an error may hide one.
func (q *queueWork) takeTurns(c *Client) {
	const turns = 50
	epoch := func() (int32, error) {
		m, err := c.Admin().Metadata(c.Ctx, q.Topic)
		return m.Topics[q.Topic].Partitions[0].LeaderEpoch, err
	}
	first, err := epoch()
	worker := *c // shares c's connections, which epoch has opened
	worker.topic = q.topic
	receiver := newCommandReceiver(&worker, q.backlogGroup())
	var taken []history.Event
	for n := 0; err == nil && n == len(taken) && n < turns; n++ {
		var deliveries []delivery
		deliveries, err = receiver.receive(1, 0)
		for _, d := range deliveries {
			worker.note(d.Event)
			taken = append(taken, d.Event)
		}
		err = errors.Join(err, decide(&worker, receiver, history.Accept, 0, deliveries))
	}
	if last, failed := epoch(); err == nil && failed == nil && last == first {
		for _, e := range taken {
			e.Op = history.Turn
			worker.note(e)
		}
	}
}
