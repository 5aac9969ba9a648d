package work

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/routing"
	"balsa/test/internal/check"
	"balsa/test/sim/internal/plan"
)

const (
	maxLength  = 60 // of a bounded queue
	retryDelay = 500 * time.Millisecond
)

// The exchanges.
const fanoutExchange, topicExchange, deadExchange = "fanout", "topic", "dead"

// amqpWork has three queues, and clients of RabbitMQ. The history has each queue as a topic.
type amqpWork struct {
	topic
	jobs    string // has consumers
	backlog string // is read only in the end, with its offsets
	dead    string // gets the dead letters of jobs

	consumed sync.Map // the names of the temporary queues that have had a consumer
}

func newAMQPWork(t topic) *amqpWork {
	w := &amqpWork{topic: t, jobs: t.Topic, backlog: t.Topic + ".backlog", dead: t.Topic + ".dead"}
	if t.Has(plan.BacklogFaults) {
		w.jobs, w.backlog = t.Topic+".jobs", t.Topic
	}
	return w
}

// queue returns one of the queues, for the clients of the other front ends.
func (w *amqpWork) queue(name string) *queueWork {
	q := &queueWork{topic: w.topic}
	q.Topic = name
	return q
}

func bind(queue, exchange, key string) *amqp.QueueBind {
	return &amqp.QueueBind{Bind: amqp.Bind{Destination: queue, Source: exchange, Key: key}}
}

func (w *amqpWork) Create(c *Client) error {
	var jobs, backlog, dead amqp.Table
	// A quorum queue numbers the deliveries of a message, which tells the checks their order.
	jobs = jobs.With(routing.ArgQueueType, "quorum").With(routing.ArgDeliveryLimit, int64(-1)).
		With(routing.ArgDeadLetterExchange, deadExchange).With(routing.ArgSingleActive, w.Has(plan.SingleActive))
	if w.Has(plan.Bounded) {
		backlog = backlog.With("x-max-length", int64(maxLength)).With("x-overflow", queueing.RejectPublish)
	}
	if w.Has(plan.Retries) {
		dead = dead.With(routing.ArgMessageTTL, retryDelay.Milliseconds()).
			With(routing.ArgDeadLetterExchange, "").With(routing.ArgDeadLetterKey, w.jobs)
	}
	conn := c.dialAMQP()
	defer conn.drop()
	conn.call(
		&amqp.ExchangeDeclare{Exchange: fanoutExchange, Type: routing.Fanout, Durable: true},
		&amqp.ExchangeDeclare{Exchange: topicExchange, Type: routing.Topic, Durable: true},
		&amqp.ExchangeDeclare{Exchange: deadExchange, Type: routing.Fanout, Durable: true},
		&amqp.QueueDeclare{Queue: w.jobs, Durable: true, Arguments: jobs},
		&amqp.QueueDeclare{Queue: w.backlog, Durable: true, Arguments: backlog},
		&amqp.QueueDeclare{Queue: w.dead, Durable: true, Arguments: dead},
		bind(w.jobs, fanoutExchange, ""), bind(w.backlog, fanoutExchange, ""),
		bind(w.jobs, topicExchange, "#"), bind(w.dead, deadExchange, ""),
	)
	return errors.Join(conn.err, OperatorOf(c.Kafka()).AlterConfigs(c.Ctx, w.Topic, pointers(w.configs())))
}

func (w *amqpWork) Start() {
	start := func(n int, role string, session func(*amqpConn)) {
		w.writers(n, role, func(c *Client) { c.sessions(session) })
	}
	start(2, "publisher", w.publish)
	start(2, "consumer", w.consume)
	if !w.Has(plan.SingleActive) { // as the active consumer, it would stop the others
		start(1, "holder", w.hold)
	}
	if w.Has(plan.Temporary) {
		start(2, "subscriber", w.subscribe)
	}
	if w.Has(plan.SQS) {
		w.writers(1, "sqs-sender", w.queue(w.Topic).sendBySQS)
	}
}

func (*amqpWork) Operate(*Client, plan.Step) bool { return false }

// Finish waits until the ended connections have left nothing behind, and empties the queues.
func (w *amqpWork) Finish(c *Client) error {
	if err := w.awaitSweep(c); err != nil {
		return err
	}
	for _, name := range []string{w.jobs, w.dead, w.jobs} { // the way of a retry
		err := c.Await("the consumers cannot empty "+name, func(ctx context.Context) error {
			stats, err := w.queue(name).stats(ctx, c, name)
			if err != nil || stats.Waiting+stats.InFlight+stats.Delayed+stats.DeadLettering == 0 {
				return err
			}
			if expires := name == w.dead && w.Has(plan.Retries); stats.Waiting > 0 && !expires {
				err = w.drain(c, name)
			}
			return errors.Join(err, fmt.Errorf("%+v", stats))
		})
		if err != nil {
			return err
		}
	}
	return w.queue(w.backlog).empty(c, w.backlog, false)
}

func (w *amqpWork) promise(name string) check.AMQP {
	q := check.Queue{Groups: map[string][]string{name: nil}, MaxDeliveries: math.MaxInt, Skew: w.Plan.Skew()}
	p := check.AMQP{Queue: q, SingleActive: w.Has(plan.SingleActive)}
	if name == w.backlog && w.Has(plan.Bounded) {
		p.MaxMessages = maxLength
	}
	return p
}

func (w *amqpWork) Check(r *check.Report) {
	for _, name := range []string{w.jobs, w.backlog} {
		w.promise(name).Check(w.History.Of(name), r)
	}
}

// CheckRestored checks the backlog, and that the connections of the lost cluster leave nothing behind.
func (w *amqpWork) CheckRestored(c *Client, loss check.Loss, r *check.Report) error {
	if err := errors.Join(w.awaitSweep(c), w.queue(w.backlog).empty(c, w.backlog, false)); err != nil {
		return err
	}
	w.promise(w.backlog).CheckRestored(w.History.Of(w.backlog), loss, r)
	return nil
}
