package work

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"balsa/protocol/queue"
	"balsa/protocol/rules/priority"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// tick is the only tick of a schedule within a run. So the value of its message tells it from all
// others, with every kind of client.
type tick struct {
	schedule string
	at       time.Time
	send     call
}

// createSchedules creates three schedules for each of the next two minutes. The ticks are sends in the
// history. A plan with a backup, a recovery or reverted snapshots has none, because there is no model for a
// restored schedule.
func (q *queueWork) createSchedules(c *Client) error {
	if !q.Has(plan.Scheduled) || q.Plan.HasBackup() || q.Plan.RecoverAt > 0 || q.Plan.RevertGap > 0 {
		return nil
	}
	const each = 3
	first := time.Now().Add(plan.TickLead).Truncate(time.Minute).Add(time.Minute)
	for i := range 2 * each {
		t := tick{schedule: fmt.Sprint("tick-", i), at: first.Add(time.Duration(i/each) * time.Minute)}
		e := history.Event{Op: history.Send, Topic: q.Topic, ID: t.schedule, Key: keyName(rand.IntN(keys)), Label: pick(red, red, blue), Offset: -1}
		headers := map[string]string{labelHeader: e.Label}
		if q.Has(plan.Prioritised) {
			e.Priority = pick(priority.Low, priority.Normal, priority.High)
			headers[priority.Header] = e.Priority.String()
		}
		t.send = c.begin(e)
		q.History.Update(t.send.number, func(e *history.Event) {
			e.Client, e.Begin = t.schedule, max(e.Begin, e.Begin+time.Until(t.at)-q.Plan.Skew())
		})
		err := c.queues().SetSchedule(c.Ctx, queue.Schedule{
			Name: t.schedule, Queue: q.Topic, Cron: fmt.Sprintf("%d * * * *", t.at.UTC().Minute()),
			Key: e.Key, Value: string(history.Value(e.ID, 0)), Headers: headers,
		})
		if err != nil {
			return err
		}
		q.ticks = append(q.ticks, t)
	}
	return nil
}

// endSchedules deletes the schedules. The ticks of the past count as acknowledged, because a healthy
// cluster has had the time to send them.
func (q *queueWork) endSchedules(c *Client) (err error) {
	if len(q.ticks) == 0 {
		return nil
	}
	healthy, enough := time.Now(), 3*time.Second
	if q.Plan.Skew() > 0 {
		enough += 10 * time.Second // until a scheduler notices that its clock was set
	}
	c.sleep(enough)
	for _, t := range q.ticks {
		if t.at.Before(healthy) {
			_ = t.send.end(nil)
		}
		err = errors.Join(err, c.Await("delete the schedule "+t.schedule, func(ctx context.Context) error {
			if err := c.queues().DeleteSchedule(ctx, q.Topic, t.schedule); !errors.Is(err, queue.ErrNoSchedule) {
				return err
			}
			return nil
		}))
	}
	return err
}
