package work

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// replayed limits the messages, because each reset delivers all of them again.
const replayed = 10

// replay is a queue whose group is reset to the start again and again. A second group has no
// workers, so all messages stay stored.
type replay struct {
	queueWork
	sent      atomic.Int32
	lastReset atomic.Int64 // the Begin of a reset that has succeeded
	finished  atomic.Bool
}

func (q *replay) idleGroup() string { return q.Topic + ".idle" }

func (q *replay) Create(c *Client) error {
	spec := q.spec()
	spec.Groups, spec.MaxDeliveries, spec.NoDeadLetters = []string{q.Topic, q.idleGroup()}, 1000, true
	_, err := c.queues().Create(c.Ctx, spec)
	return err
}

func (q *replay) Start() {
	q.writers(1, "sender", q.sendFew)
	q.writers(1, history.Operator+"-of-resets", q.resetOften)
	q.readers(2, "sqs-worker", func(c *Client) { q.work(c, newSQSReceiver(c)) })
	q.readers(1, "receiver", func(c *Client) { q.work(c, newCommandReceiver(c, q.Topic)) })
}

func (q *replay) sendFew(c *Client) {
	queues := c.queues()
	for c.next() && q.sent.Add(1) <= replayed {
		e := q.newMessage(c, history.Event{})
		call := c.begin(e)
		result := queues.Send(c.Ctx, q.Topic, c.recordOf(e))[0]
		c.done(call.stored(result.Record.Partition, result.Record.Offset, result.Err))
	}
}

// resetOften mostly waits until the workers have accepted all messages, because the next reset would
// bring a lost message back. It asks the history: a deposed leader may show old numbers.
func (q *replay) resetOften(c *Client) {
	for waits := true; c.next(); {
		now := &history.Event{Begin: c.History.Now(), End: c.History.Now()}
		if waits && len(q.promise().Unaccepted(c.History.Of(q.Topic), now)) > 0 {
			c.done(nil)
			continue
		}
		c.done(q.reset(c))
		waits = rand.IntN(4) > 0
		c.sleep(rand.N(time.Second))
	}
}

// reset does what `balsa group reset-offsets --to-earliest` does.
func (q *replay) reset(c *Client) error {
	// Like the command it has a new client. franz-go would keep asking a former coordinator.
	kafka := c.connect()
	defer kafka.Close()
	var starts []operator.Reset
	for partition := range int32(q.Partitions) {
		starts = append(starts, operator.Reset{Topic: q.Topic, Partition: partition})
	}
	call := c.begin(history.Event{Op: history.Reset, Topic: q.Topic, Group: q.Topic, Offset: -1})
	err := OperatorOf(kafka).Reset(c.Ctx, &operator.Group{Name: q.Topic, Type: operator.ShareGroup}, starts)
	return call.end(err, func(e *history.Event) { q.lastReset.Store(int64(e.Begin)) })
}

// work accepts most messages, and keeps all receipts. After a reset it uses them once more, while it
// receives. So they meet the first new deliveries.
func (q *replay) work(c *Client, d receiver) {
	defer d.close()
	d = lenientReceiver{d}
	var kept []delivery
	for !q.finished.Load() && c.sleep(rand.N(2*q.Pace)) {
		var late sync.WaitGroup
		kept = slices.DeleteFunc(kept, func(m delivery) bool {
			if m.End >= time.Duration(q.lastReset.Load()) {
				return false
			}
			late.Go(func() { q.decideLate(c, d, m) })
			return rand.IntN(3) > 0
		})
		deliveries, err := d.receive(pick(1, 3, 10, 10), pick(0, 0, time.Second))
		c.complain("receive", err)
		for i := range deliveries {
			deliveries[i].Receipt = c.newID()
			c.note(deliveries[i].Event)
		}
		kept = append(kept, deliveries...)
		if rand.IntN(12) > 0 { // otherwise they stay in flight
			_ = decide(c, d, pick(history.Accept, history.Accept, history.Accept, history.Release), 0, deliveries)
		}
		late.Wait()
	}
}

// decideLate uses an old receipt within the time of a few commits.
func (q *replay) decideLate(c *Client, d receiver, m delivery) {
	c.sleep(rand.N(4 * (q.Plan.Settings.Fsync + q.Plan.Settings.Latency)))
	op, span := pick(history.Accept, history.Accept, history.Release, history.Reject, history.Extend), time.Duration(0)
	if op == history.Extend {
		span = time.Second
	}
	if d.can(op) {
		_ = decide(c, d, op, span, []delivery{m})
	}
}

// lenientReceiver does not count the refusal of a receipt as an error. An earlier attempt of the
// same call may have had an effect.
type lenientReceiver struct{ receiver }

func (d lenientReceiver) acknowledge(op history.Op, span time.Duration, deliveries []delivery) []error {
	results := d.receiver.acknowledge(op, span, deliveries)
	for i, err := range results {
		if errors.Is(err, queue.ErrNotHeld) || err != nil && strings.Contains(err.Error(), "MessageNotInflight") {
			results[i] = errNoAnswer
		}
	}
	return results
}

func (q *replay) Operate(c *Client, step plan.Step) bool {
	return step.Kind == plan.ResetGroup && q.reset(c) == nil
}

func (q *replay) Finish(c *Client) error {
	defer q.finished.Store(true)
	return c.Await("the workers cannot empty "+q.Topic, func(ctx context.Context) error {
		begin := c.History.Now()
		stats, err := q.stats(ctx, c, q.Topic)
		if err != nil || stats.Waiting+stats.InFlight+stats.Delayed > 0 {
			return errors.Join(err, fmt.Errorf("%+v", stats))
		}
		c.note(history.Event{Op: history.Tally, Begin: begin, Topic: q.Topic, Group: q.Topic, Label: "stats", Offset: -1})
		return nil
	})
}

func (q *replay) promise() check.Replay {
	return check.Replay{Snapshots: len(q.Plan.Steps) > 0, LostAnswers: !q.Plan.Calm()}
}

func (q *replay) Check(r *check.Report) { q.promise().Check(q.History.Of(q.Topic), r) }
