package work

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/queue"
	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// The tasks have so many keys, and each key so many jobs. Its limits are lower.
const (
	comparedKeys, jobsOfKey = 12, 5
	comparedLimit           = 2

	joining, working = 4 * time.Second, 10 * time.Second // of a worker
	kafkaKind        = "kafka"
)

// compared gives each kind of client the same tasks, each in a queue of its own. The tasks depend
// only on the seed. They run when the faults have ended.
type compared struct{ topic }

func (*compared) Create(*Client) error                                   { return nil }
func (*compared) Start()                                                 {}
func (*compared) Operate(*Client, plan.Step) bool                        { return false }
func (*compared) Check(*check.Report)                                    {}
func (*compared) CheckRestored(*Client, check.Loss, *check.Report) error { return nil }

// task is a task for one kind of client.
type task struct {
	*Client    // its Topic is the queue
	kind, name string
	open       func(*Client) receiver
	keys       []string
}

func (w *compared) Finish(*Client) error {
	receivers := map[string]func(*Client) receiver{
		"commands": func(c *Client) receiver { return newCommandReceiver(c, c.Topic) },
		"member":   newMemberReceiver,
		"sqs":      newSQSReceiver,
		kafkaKind:  func(c *Client) receiver { return newSingleShareReceiver(c, c.Topic) },
	}
	tasks := map[string]func(*task) error{
		history.Wait: (*task).waits, history.InFlight: (*task).inFlight,
		history.Rate: (*task).rates, history.Unique: (*task).unique,
	}
	random := rand.New(rand.NewPCG(w.Plan.Seed, w.Plan.Order)) //nolint:gosec // must be repeatable
	var keys []string
	for i := range comparedKeys {
		keys = append(keys, fmt.Sprintf("k%d-%d", i, random.Uint32()))
	}
	results := make(chan error)
	for kind, open := range receivers {
		for name, run := range tasks {
			go w.Administer(kind, func(c *Client) {
				c.Work = w.Work
				c.Topic = fmt.Sprint(w.Topic, "-", kind, "-", name)
				results <- run(&task{c, kind, name, open, keys})
			})
		}
	}
	var err error
	for range len(receivers) * len(tasks) {
		err = errors.Join(err, <-results)
	}
	return err
}

func (t *task) create(spec queue.Spec) error {
	spec.Name, spec.Partitions, spec.Replicas = t.Topic, int32(t.Partitions), int16(t.Plan.Replicas)
	spec.Visibility, spec.NoDeadLetters = time.Minute, true
	_, err := t.queues().Create(t.Ctx, spec)
	t.sleep(configLag)
	return err
}

// send sends some jobs of each key. A job has its key as its unique id.
func (t *task) send(each int, keys ...string) error {
	var records []*kgo.Record
	for _, key := range slices.Repeat(keys, each) {
		r := t.recordOf(history.Event{ID: t.newID(), Key: key})
		r.Headers = append(r.Headers, queue.DeduplicationID(key))
		records = append(records, r)
	}
	return t.queues().Send(t.Ctx, t.Topic, records...).FirstErr()
}

func (t *task) measure(key string, count int) {
	t.note(history.Event{Op: history.Measure, Group: t.kind, Label: t.name, Key: key, Count: count, Offset: -1})
}

// waits counts the receives until a slow worker has got the only job of each quiet key. A backlog
// of another key came first.
func (t *task) waits() error {
	const backlog = 60
	quiet := slices.Clone(t.keys[1:])
	err := errors.Join(t.create(queue.Spec{Fair: true}), t.send(backlog, t.keys[0]), t.send(1, quiet...))
	if err != nil {
		return err
	}
	d, receives := t.open(t.Client), 0
	defer d.close()
	for tries := 0; len(quiet) > 0 && tries < backlog; tries++ {
		deliveries, err := d.receive(1, time.Second)
		if err != nil {
			return err
		}
		d.acknowledge(history.Accept, 0, deliveries)
		for _, m := range deliveries {
			if len(quiet) > 0 {
				receives++
			}
			quiet = slices.DeleteFunc(quiet, func(key string) bool { return key == m.Key })
		}
		t.sleep(longJob)
	}
	if len(quiet) > 0 {
		receives = backlog + comparedKeys
	}
	t.measure("the last quiet key", receives)
	return nil
}

// inFlight counts the jobs that a worker gets if it finishes none.
func (t *task) inFlight() error {
	err := errors.Join(t.create(queue.Spec{PerKey: strconv.Itoa(comparedLimit)}), t.send(jobsOfKey, t.keys...))
	if err != nil {
		return err
	}
	if t.kind != kafkaKind {
		return t.count(t.open(t.Client), false, working)
	}
	// The next poll would accept the jobs. So one poll takes what the consumer has fetched from all
	// leaders.
	d := newShareReceiver(t.Client, t.Topic)
	t.sleep(joining)
	return t.count(d, false, 0)
}

// rates counts the jobs that a worker gets within the period of a rate. It polls all leaders when
// they come, so it gets more than it takes. What it gives back must cost no rate.
func (t *task) rates() (err error) {
	if err := t.create(queue.Spec{Rate: fmt.Sprint(comparedLimit, "/1h")}); err != nil {
		return err
	}
	d, sent := t.open(t.Client), make(chan error)
	t.Kafka() // both goroutines use it
	go func() {
		t.sleep(joining)
		sent <- t.sendInRounds()
	}()
	return errors.Join(t.count(d, true, joining+working), <-sent)
}

// unique counts the jobs that a worker gets if each was sent several times.
func (t *task) unique() error {
	if err := errors.Join(t.create(queue.Spec{Unique: true}), t.sendInRounds()); err != nil {
		return err
	}
	return t.count(t.open(t.Client), true, working)
}

func (t *task) sendInRounds() (err error) {
	for range jobsOfKey {
		err = errors.Join(err, t.send(1, t.keys...))
		t.sleep(time.Second)
	}
	return err
}

// count measures the jobs of each key, and closes the receiver. It receives for some time and while
// jobs come, or only once if that time is 0.
func (t *task) count(d receiver, accepts bool, during time.Duration) (err error) {
	defer d.close()
	counts := map[string]int{}
	for end, first := t.History.Now()+during, true; err == nil && (first || t.History.Now() < end); first = false {
		var deliveries []delivery
		deliveries, err = d.receive(1, time.Second)
		for _, m := range deliveries {
			counts[m.Key]++
			if during > 0 {
				end = max(end, t.History.Now()+joining)
			}
		}
		if accepts && len(deliveries) > 0 {
			d.acknowledge(history.Accept, 0, deliveries)
		}
	}
	for _, key := range t.keys {
		t.measure(key, counts[key])
	}
	return err
}
