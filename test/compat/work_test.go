//go:build compat

package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/timers"
	queues "balsa/protocol/queue"
	"balsa/test/fixture"
)

// loop repeats a step in the background, and counts its successes.
type loop struct {
	name string
	done atomic.Int64
	stop func() // returns after the last step
}

// startLoop passes each step its number.
func startLoop(f *fixture.Fixture, name string, step func(ctx context.Context, n int) error) *loop {
	running, end := context.WithCancel(f.Context())
	var wg sync.WaitGroup
	l := &loop{name: name, stop: func() { end(); wg.Wait() }}
	wg.Go(func() {
		for n := 0; running.Err() == nil; n++ {
			ctx, cancel := context.WithTimeout(f.Context(), timeout)
			if err := step(ctx, n); err == nil {
				l.done.Add(1)
			} else if !errors.Is(err, errIdle) {
				f.Logf("%s: %v", name, err)
			}
			cancel()
			timers.Sleep(running, 10*time.Millisecond)
		}
	})
	f.Cleanup(l.stop)
	return l
}

var errIdle = errors.New("there was nothing to do")

// goesOn waits for some more successes.
func (l *loop) goesOn(f *fixture.Fixture) {
	f.Helper()
	want := l.done.Load() + 5
	f.Eventually(l.name+" goes on", timeout, func(context.Context) error {
		if done := l.done.Load(); done < want {
			return fmt.Errorf("%d of %d steps are done", done, want)
		}
		return nil
	})
}

// transfers writes one record to each partition in a transaction, and aborts every third.
type transfers struct {
	*loop
	ended map[string]bool // whether a transaction was committed; it lacks those with an error
}

const transferPartitions = 3

func startTransfers(f *fixture.Fixture) *transfers {
	f.CreateTopic("transfers", transferPartitions, 3)
	connect := func() *kgo.Client {
		return f.NewClient(f.Brokers, kgo.TransactionalID("transfers"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	x, client := &transfers{ended: map[string]bool{}}, connect()
	x.loop = startLoop(f, "the transactional producer", func(ctx context.Context, n int) error {
		var records []*kgo.Record
		for p := range int32(transferPartitions) {
			records = append(records, &kgo.Record{Topic: "transfers", Partition: p, Value: []byte(strconv.Itoa(n))})
		}
		err := client.BeginTransaction()
		if err == nil {
			err = client.ProduceSync(ctx, records...).FirstErr()
		}
		if err == nil {
			err = client.EndTransaction(ctx, n%3 != 0)
		}
		if err != nil { // a killed node may cost a transaction; the next producer ends it
			client.Close()
			client = connect()
			return err
		}
		x.ended[strconv.Itoa(n)] = n%3 != 0
		return nil
	})
	return x
}

// check reads the committed records: each transaction is there as its producer was told, and none in part.
func (x *transfers) check(u *upgrade) {
	x.stop()
	u.Eventually("the transactions are whole", timeout, func(context.Context) error {
		found := map[string]int{}
		for n := range strings.FieldsSeq(u.new("consume", "transfers", "--committed", "--exit")) {
			found[n]++
		}
		for n, committed := range x.ended {
			if committed != (found[n] > 0) {
				return fmt.Errorf("transaction %s has %d records; committed: %v", n, found[n], committed)
			}
		}
		for n, records := range found {
			if records != transferPartitions {
				return fmt.Errorf("transaction %s has %d records", n, records)
			}
		}
		return nil
	})
	u.Logf("%d transactions ended as their producer was told", len(x.ended))
}

// jobs is a queue with a sender and two workers.
type jobs struct {
	sender  *loop
	workers []*loop

	mu                           sync.Mutex // guards the maps, whose keys are the values of messages
	sent, received, acknowledged map[string]bool
}

func startJobs(u *upgrade) *jobs {
	u.old("queue", "create", "jobs", "--partitions", "3", "--visibility", "3s", "--max-deliveries", "25")
	j := &jobs{sent: map[string]bool{}, received: map[string]bool{}, acknowledged: map[string]bool{}}
	j.sender = startLoop(u.Fixture, "the sender", func(ctx context.Context, n int) error {
		err := u.Client.ProduceSync(ctx, &kgo.Record{Topic: "jobs", Key: []byte(strconv.Itoa(n)), Value: []byte(strconv.Itoa(n))}).FirstErr()
		j.mu.Lock()
		defer j.mu.Unlock()
		j.sent[strconv.Itoa(n)] = err == nil
		return err
	})
	for range 2 {
		q := queues.New(u.NewClient(u.Brokers))
		j.workers = append(j.workers, startLoop(u.Fixture, "a worker", func(ctx context.Context, _ int) error { return j.work(ctx, u, q) }))
	}
	return j
}

// work receives some messages and acknowledges them.
func (j *jobs) work(ctx context.Context, u *upgrade, q *queues.Queues) error {
	j.mu.Lock()
	finished := maps.Clone(j.acknowledged)
	j.mu.Unlock()
	messages, err := q.Receive(ctx, "jobs", queues.ReceiveOptions{Max: 20, Wait: time.Second})
	if len(messages) == 0 {
		return cmp.Or(err, errIdle)
	}
	var receipts []queues.Receipt
	for _, m := range messages {
		if receipts = append(receipts, m.Receipt); finished[string(m.Value)] {
			u.Errorf("job %s is delivered after its acknowledgement", m.Value)
		}
	}
	failed := q.Acknowledge(ctx, receipts...)
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, m := range messages {
		if j.received[string(m.Value)] = true; failed[m.Receipt] == nil {
			j.acknowledged[string(m.Value)] = true
		} else {
			err = failed[m.Receipt]
		}
	}
	return err
}

// check waits until the workers have had every job.
func (j *jobs) check(u *upgrade) {
	j.sender.stop()
	u.Eventually("the workers get every job", timeout, func(context.Context) error {
		j.mu.Lock()
		defer j.mu.Unlock()
		for job, stored := range j.sent {
			if stored && !j.received[job] {
				return fmt.Errorf("job %s is missing", job)
			}
		}
		return nil
	})
	for _, worker := range j.workers {
		worker.stop()
	}
	u.Logf("the workers got all %d jobs", len(j.sent))
}
