package work

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/queue"
	"balsa/protocol/rules/priority"
	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

const (
	visibility    = 2 * time.Second
	longestDelay  = 3 * time.Second // also the longest extension
	maxDeliveries = 4
	window        = 15 * time.Second // of the deduplication
	timeToLive    = 5 * time.Second
)

// The labels of messages. The filtered group wants the red ones. Operators add and remove blue.
const red, blue, green = "red", "blue", "green"

// queueWork is a queue with senders and workers. Its first group has the queue's name.
type queueWork struct {
	topic
	purges, pauses atomic.Int32
	ticks          []tick // set by Create
}

func (q *queueWork) filteredGroup() string { return q.Topic + ".filtered" }

// redriven is the queue for redriven dead letters. It has no workers.
func (q *queueWork) redriven() string { return q.Topic + ".again" }

func (q *queueWork) groups() map[string][]string {
	groups := map[string][]string{q.Topic: nil}
	if q.Has(plan.Filtered) {
		groups[q.filteredGroup()] = []string{red}
	}
	if q.Has(plan.Backlog) {
		groups[q.backlogGroup()] = groups[q.filteredGroup()]
	}
	if q.Has(plan.SlowWorkers) {
		groups[q.commandsGroup()], groups[q.kafkaGroup()] = nil, nil
	}
	return groups
}

func (q *queueWork) spec() queue.Spec {
	spec := queue.Spec{
		Name: q.Topic, Partitions: int32(q.Partitions), Replicas: int16(q.Plan.Replicas), Configs: q.configs(),
		Visibility: visibility, MaxDeliveries: maxDeliveries, Ordered: q.Has(plan.Ordered) || q.Kind == plan.FIFO,
	}
	if q.Has(plan.Deduplicated) || q.Kind == plan.FIFO {
		spec.Deduplicate, spec.Window = queue.DeduplicateID, window
	}
	if q.Has(plan.Expiring) {
		spec.TTL = timeToLive
	}
	if q.Has(plan.Transacted) {
		spec.GroupConfigs = map[string]string{"share.isolation.level": "read_committed"}
	}
	if q.Has(plan.SlowWorkers) {
		spec.Groups = []string{q.Topic, q.commandsGroup(), q.kafkaGroup()}
	}
	q.addRules(&spec)
	return spec
}

func (c *Client) queues() *queue.Queues { return queue.New(tap{c.Kafka(), c}) }

func (q *queueWork) Create(c *Client) error {
	spec := q.spec()
	if spec.IfNotExists = q.Has(plan.Inherited); spec.IfNotExists {
		spec.DeadLetters = q.Topic + queue.DeadLetterSuffix // an existing queue gets only the named options
	}
	_, err := c.queues().Create(c.Ctx, spec)
	if err == nil && q.Has(plan.Inherited) {
		err = q.inherit(c)
	}
	if err == nil && q.Has(plan.Filtered) {
		err = q.setFilter(c, `"red"`)
	}
	if err == nil {
		_, err = c.queues().Create(c.Ctx, queue.Spec{Name: q.redriven(), Partitions: 1, Replicas: spec.Replicas, NoDeadLetters: true})
	}
	if err == nil {
		err = q.createRules(c)
	}
	if err == nil && q.Stays() {
		err = q.createStaying(c)
	}
	if err == nil && q.Has(plan.SlowWorkers) {
		err = q.createBacklog(c)
	}
	return err
}

// setFilter does what `balsa queue create --if-not-exists --filter` does.
func (q *queueWork) setFilter(c *Client, labels string) error {
	spec := q.spec()
	spec.IfNotExists, spec.Groups, spec.Filter = true, []string{q.filteredGroup()}, fmt.Sprintf(`{%q: [%s]}`, labelHeader, labels)
	_, err := c.queues().Create(c.Ctx, spec)
	return err
}

func (q *queueWork) Start() {
	if q.Has(plan.SlowWorkers) {
		q.startSlowWorkers()
		return
	}
	if q.Has(plan.Consumed) {
		q.writers(1, "consumer", q.consume)
	}
	if q.Has(plan.Transacted) {
		q.writers(1, "transactor", q.sendInTransactions)
	}
	if q.Has(plan.Exceptions) {
		q.writers(1, history.Operator+"-of-limits", q.changeExceptions)
	}
	if q.Kind == plan.FIFO || q.Has(plan.SQS) {
		q.writers(q.crowd(1), "sqs-sender", q.sendBySQS)
		q.writers(q.crowd(2), "sqs-worker", func(c *Client) { work(c, newSQSReceiver(c)) })
	}
	if q.Kind == plan.FIFO {
		q.writers(1, "second-sender", q.sendBySQS)
		return
	}
	q.writers(q.crowd(2), "sender", q.send)
	if q.Has(plan.Twins) {
		q.writers(q.crowd(1), "twins", q.sendTwins)
	}
	receivers := 1
	if q.Has(plan.Rushes) {
		receivers = 4
	}
	q.writers(q.crowd(receivers), "receiver", func(c *Client) { work(c, newCommandReceiver(c, q.Topic)) })
	q.writers(q.crowd(1), "member", func(c *Client) { work(c, newMemberReceiver(c)) })
	if q.Has(plan.ShareConsumer) {
		q.writers(q.crowd(1), "share-consumer", func(c *Client) {
			var options []kgo.Opt
			if q.Crowd > 0 && rand.IntN(3) > 0 { // the others acquire whole batches
				options = []kgo.Opt{kgo.ShareMaxRecords(pick[int32](5, 15, 35)), kgo.ShareMaxRecordsStrict()}
			}
			work(c, newShareReceiver(c, q.Topic, options...))
		})
	}
	if q.Has(plan.Filtered) {
		q.writers(1, "filtered", func(c *Client) { work(c, newCommandReceiver(c, q.filteredGroup())) })
	}
}

// newMessage returns the event of a message to send. In a queue that deduplicates, it is sometimes
// the one before.
func (q *queueWork) newMessage(c *Client, before history.Event) history.Event {
	if q.spec().Deduplicate != "" && before.ID != "" && rand.IntN(3) == 0 {
		return before
	}
	key := rand.IntN(keys)
	e := history.Event{Op: history.Send, ID: c.newID(), Key: keyName(key), Label: pick(red, blue, green), Offset: -1}
	if q.Has(plan.Delayed) && rand.IntN(2) == 0 {
		e.Span = rand.N(longestDelay).Truncate(time.Second) + time.Second
	}
	if q.Has(plan.FarDelays) && key >= keys-2 && rand.IntN(5) == 0 {
		e.Span = queue.MaxDelay + rand.N(400*24*time.Hour).Truncate(time.Second)
	}
	if q.Has(plan.Prioritised) {
		e.Priority = pick(priority.Low, priority.Normal, priority.High, priority.High)
	}
	return e
}

// send is a sender with package queue.
func (q *queueWork) send(c *Client) {
	queues := c.queues()
	var e history.Event
	for c.next() {
		count := 1 + rand.IntN(2)
		if q.Has(plan.Rushes) && rand.N(10*time.Second) < q.Pace {
			count = 40
		}
		var messages []history.Event
		for range count {
			e = q.newMessage(c, e)
			messages = append(messages, e)
		}
		stored := q.sendAll(c, queues, messages)
		if q.Has(plan.Cancels) && len(stored) > 0 && rand.IntN(4) == 0 && c.sleep(pick(0, 0, rand.N(q.Pace))) {
			_ = q.cancel(c, stored[0])
		}
	}
}

// sendTwins sends each message over two connections at once, of which only one numbers its batches. It also
// repeats older messages, which an earlier leader may have stored.
func (q *queueWork) sendTwins(c *Client) {
	options := []kgo.Opt{kgo.RecordPartitioner(queue.Partitioner()), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1)}
	twins := []*kgo.Client{c.connect(options...), c.connect(append(options, kgo.DisableIdempotentWrite())...)}
	defer twins[0].Close()
	defer twins[1].Close()
	var sent []history.Event
	for c.next() {
		e := q.newMessage(c, history.Event{})
		if sent = append(sent, e); len(sent) > 50 && rand.IntN(3) == 0 {
			e = sent[len(sent)-50]
		}
		bursts := []*burst{c.newBurst(twins[0]), c.newBurst(twins[1])}
		for _, b := range bursts {
			b.send(q.recordOfMessage(c, e), e)
		}
		c.done(errors.Join(bursts[0].wait(), bursts[1].wait()))
	}
}

func (q *queueWork) recordOfMessage(c *Client, e history.Event) *kgo.Record {
	r := c.recordOf(e)
	if e.Span > 0 {
		r.Headers = append(r.Headers, queue.Delay(e.Span))
	}
	if e.Priority != priority.Normal {
		r.Headers = append(r.Headers, queue.Priority(e.Priority).Header())
	}
	if q.spec().Deduplicate != "" {
		r.Headers = append(r.Headers, queue.DeduplicationID(e.ID))
	}
	return r
}

// sendAll sends messages in one call. It returns the stored ones, with their places.
func (q *queueWork) sendAll(c *Client, queues *queue.Queues, messages []history.Event) (stored []history.Event) {
	var records []*kgo.Record
	var calls []call
	for _, e := range messages {
		records, calls = append(records, q.recordOfMessage(c, e)), append(calls, c.begin(e))
	}
	for i, result := range queues.Send(c.Ctx, q.Topic, records...) {
		err, e := result.Err, messages[i]
		if err != nil && !queue.Temporary(err) && c.Ctx.Err() == nil {
			err = refusal{err}
		}
		e.Partition, e.Offset = result.Record.Partition, result.Record.Offset
		if c.done(calls[i].stored(e.Partition, e.Offset, err)); err == nil {
			stored = append(stored, e)
		}
	}
	return stored
}

func (q *queueWork) Operate(c *Client, step plan.Step) bool {
	switch {
	case step.Kind == plan.Purge && q.purges.Add(1) == 1: // a purge hides earlier losses
		call := c.begin(history.Event{Op: history.Purge, Topic: q.Topic, Offset: -1})
		_, err := c.queues().Purge(c.Ctx, q.Topic)
		return call.end(err) == nil
	case step.Kind == plan.ChangeFilter && q.Has(plan.Filtered):
		call := c.begin(history.Event{Op: history.Filter, Topic: q.Topic, Group: q.filteredGroup(), Label: blue, Offset: -1})
		err := call.end(q.setFilter(c, `"red", "blue"`))
		c.sleep(step.For)
		return errors.Join(err, c.Record("restore the filter", func() error { return q.setFilter(c, `"red"`) })) == nil
	case step.Kind == plan.LimitSize && q.Kind == plan.Queue:
		return q.limitSize(c, step.For) == nil
	case step.Kind == plan.PauseQueue && !q.Has(plan.Inherited) && q.pauses.Add(1) == 1:
		return q.pause(c, step.For) == nil
	case step.Kind == plan.Redrive:
		return c.Record("redrive", func() error {
			_, err := c.queues().Redrive(c.Ctx, q.Topic, queue.RedriveOptions{To: q.redriven()})
			return err
		}) == nil
	}
	return false
}

// limitSize sets and lifts a limit that about half of the messages exceed, again and again.
func (q *queueWork) limitSize(c *Client, during time.Duration) error {
	limit := func(ctx context.Context, bytes *string) error {
		return OperatorOf(c.Kafka()).AlterConfigs(ctx, q.Topic, map[string]*string{"max.message.bytes": bytes})
	}
	for end := c.History.Now() + during; ; {
		err := limit(c.Ctx, new("250"))
		c.sleep(rand.N(2 * q.Pace))
		err = errors.Join(err, c.Await("lift the limit", func(ctx context.Context) error { return limit(ctx, nil) }))
		if c.History.Now() > end || !c.sleep(rand.N(2*q.Pace)) {
			return err
		}
	}
}

func (q *queueWork) Check(r *check.Report) { q.promise().Check(q.History.Of(q.Topic), r) }

func (q *queueWork) promise() check.Queue {
	spec := q.spec()
	var lag time.Duration
	if q.Plan.Calm() {
		lag = configLag
	}
	return check.Queue{
		Fair: spec.Fair, Unique: spec.Unique, RatePeriod: ratePeriod, ConfigLag: lag,
		Groups: q.groups(), Ordered: spec.Ordered, MaxDeliveries: maxDeliveries, Window: spec.Window, TTL: spec.TTL, Skew: q.Plan.Skew(),
		Strict: q.Has(plan.Strict),
		// The other receivers fetch ahead of their workers.
		AllSeen: q.Kind == plan.FIFO && q.Plan.Calm(),
	}
}
