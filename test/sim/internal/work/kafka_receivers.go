package work

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/queue"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// longAgo is the Begin of a delivery whose lock may be older than the call that returns it.
const longAgo = time.Nanosecond

// clockError is how much earlier than computed a lock may end.
const clockError = 20 * time.Millisecond

// queueReceiver is package queue.
type queueReceiver struct {
	client *Client
	group  string
	queues *queue.Queues
	member *queue.Member // nil: each call is a member of its own
	joins  bool
	ack    func(context.Context, queue.Kind, time.Duration, ...queue.Receipt) map[queue.Receipt]error
}

// newCommandReceiver returns a worker that does what `balsa queue receive` and `ack` do.
func newCommandReceiver(c *Client, group string) receiver {
	queues := c.queues()
	return &queueReceiver{client: c, group: group, queues: queues, ack: queues.Settle}
}

// newMemberReceiver returns a worker that stays a member, as `balsa queue receive --exec` does.
func newMemberReceiver(c *Client) receiver {
	return &queueReceiver{client: c, group: c.Topic, queues: c.queues(), joins: true}
}

func (d *queueReceiver) receive(limit int, wait time.Duration) (deliveries []delivery, err error) {
	c := d.client
	begin, hidden := c.History.Now(), visibility
	var messages []queue.Message
	if d.joins {
		// Its polls outlast the call, and its locks end with its connection.
		begin, hidden = longAgo, 0
		messages, err = d.receiveAsMember(limit, wait)
	} else {
		messages, err = d.queues.Receive(c.Ctx, c.Topic, queue.ReceiveOptions{Group: d.group, Max: limit, Wait: wait})
	}
	end := c.History.Now()
	for _, m := range messages {
		e := eventOf(history.Receive, m.Record)
		e.Begin, e.End, e.Span, e.Group, e.Count = begin, end, hidden, d.group, m.Deliveries
		deliveries = append(deliveries, delivery{e, m.Receipt})
	}
	return deliveries, err
}

func (d *queueReceiver) receiveAsMember(limit int, wait time.Duration) (_ []queue.Message, err error) {
	if d.member == nil {
		if d.member, err = d.queues.Join(d.client.Ctx, queue.MemberConfig{Queue: d.client.Topic}); err != nil {
			return nil, err
		}
		d.ack = d.member.Settle
	}
	return d.member.Receive(d.client.Ctx, limit, wait)
}

func (d *queueReceiver) acknowledge(op history.Op, span time.Duration, deliveries []delivery) (results []error) {
	kinds := map[history.Op]queue.Kind{history.Accept: queue.Accept, history.Release: queue.Release, history.Reject: queue.Reject, history.Extend: queue.Renew}
	var receipts []queue.Receipt
	for _, m := range deliveries {
		receipts = append(receipts, m.handle.(queue.Receipt))
	}
	failed := d.ack(d.client.Ctx, kinds[op], span, receipts...)
	for _, r := range receipts {
		results = append(results, failed[r])
	}
	return results
}

func (d *queueReceiver) can(history.Op) bool { return true }

func (d *queueReceiver) close() {
	if d.member != nil {
		d.member.Close(0)
	}
}

// shareReceiver is franz-go's share consumer.
type shareReceiver struct {
	client *Client
	group  string
	kafka  *kgo.Client

	mu      sync.Mutex
	results map[int32]error      // of the current acknowledgements, by partition
	fetched map[[2]int64]arrival // the latest delivery of each record, by partition and offset
	answers map[int32]time.Time  // when the latest result of each partition came
	fetches map[int32]exchange   // the latest one that each broker has answered
}

// arrival is a delivery that has reached the client.
type arrival struct {
	count int
	at    time.Time
	asked time.Duration // its lock has begun after this time of the history; 0: unknown
}

// exchange is a request with its answer, in the times of the history.
type exchange struct{ sent, answered time.Duration }

func newShareReceiver(c *Client, group string, options ...kgo.Opt) receiver {
	d := &shareReceiver{
		client: c, group: group,
		results: map[int32]error{}, fetched: map[[2]int64]arrival{}, answers: map[int32]time.Time{},
		fetches: map[int32]exchange{},
	}
	d.kafka = c.connect(append(options, kgo.ShareGroup(group), kgo.ConsumeTopics(c.Topic), kgo.FetchMaxWait(time.Second),
		kgo.ShareAckCallback(d.acknowledged), kgo.WithHooks(d))...)
	return d
}

func (d *shareReceiver) receive(_ int, wait time.Duration) (deliveries []delivery, err error) {
	ctx, cancel := context.WithTimeout(d.client.Ctx, max(wait, time.Millisecond))
	defer cancel()
	fetches := d.kafka.PollFetches(ctx)
	for r := range fetches.RecordsAll() {
		e := eventOf(history.Receive, r)
		e.Begin, e.Group, e.Count = longAgo, d.group, int(r.DeliveryCount())
		d.mu.Lock()
		if a := d.fetched[[2]int64{int64(r.Partition), r.Offset}]; a.asked > 0 && a.count == e.Count {
			e.Expiry = a.asked + visibility - clockError
		}
		d.mu.Unlock()
		deliveries = append(deliveries, delivery{e, r})
	}
	if err = fetches.Err(); errors.Is(err, context.DeadlineExceeded) {
		err = nil
	}
	return deliveries, err
}

// OnFetchRecordBuffered notes a delivery when the client gets it, which is before receive returns it.
func (d *shareReceiver) OnFetchRecordBuffered(r *kgo.Record) {
	d.mu.Lock()
	defer d.mu.Unlock()
	a := arrival{count: int(r.DeliveryCount()), at: time.Now()}
	for _, f := range d.fetches { // the record does not name its broker
		if d.client.History.Now()-f.answered < time.Second {
			a.asked = min(cmp.Or(a.asked, f.sent), f.sent)
		}
	}
	d.fetched[[2]int64{int64(r.Partition), r.Offset}] = a
}

// OnBrokerE2E notes a fetch before the client decodes its answer. Only a strict work needs its times.
func (d *shareReceiver) OnBrokerE2E(broker kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	if key != kmsg.ShareFetch.Int16() || e2e.Err() != nil || !d.client.Has(plan.Strict) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.client.History.Now()
	d.fetches[broker.NodeID] = exchange{now - e2e.DurationE2E(), now}
}

// acknowledged keeps the first error of each partition.
func (d *shareReceiver) acknowledged(_ *kgo.Client, results kgo.ShareAckResults) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range results {
		d.answers[r.Partition] = time.Now()
		if d.results[r.Partition] == nil {
			d.results[r.Partition] = r.Err
		}
	}
}

func (d *shareReceiver) acknowledge(op history.Op, _ time.Duration, deliveries []delivery) (results []error) {
	statuses := map[history.Op]kgo.AckStatus{history.Accept: kgo.AckAccept, history.Release: kgo.AckRelease, history.Reject: kgo.AckReject}
	d.mu.Lock()
	clear(d.results)
	d.mu.Unlock()
	for _, m := range deliveries {
		m.handle.(*kgo.Record).Ack(statuses[op])
	}
	err := d.flush()
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, m := range deliveries {
		// The client fetches ahead, so the lock may have ended while the record waited there. Kafka's
		// acknowledgement then counts for whichever delivery the member has. The client's deadline
		// alone does not tell: it begins when the answer arrives, so it ends after the lock.
		result, answered := d.results[m.Partition]
		latest := d.fetched[[2]int64{int64(m.Partition), m.Offset}]
		overtaken := latest.count > m.Count && latest.at.Before(d.answers[m.Partition])
		late := overtaken || time.Now().After(m.handle.(*kgo.Record).AcquisitionDeadline())
		if !answered || err != nil || result != nil || late {
			result = errNoAnswer
		}
		results = append(results, result)
	}
	return results
}

// flush repeats FlushAcks. After an error such as KAFKA_STORAGE_ERROR, franz-go keeps an
// acknowledgement for its next request to that broker. It sends none while records wait for a poll.
func (d *shareReceiver) flush() error {
	for {
		ctx, cancel := context.WithTimeout(d.client.Ctx, requestTimeout)
		err := d.kafka.FlushAcks(ctx)
		if cancel(); !errors.Is(err, context.DeadlineExceeded) || d.client.Ctx.Err() != nil {
			return err
		}
	}
}

func (d *shareReceiver) can(op history.Op) bool { return op != history.Extend }

func (d *shareReceiver) close() { d.kafka.Close() }
