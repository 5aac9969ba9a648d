// Package loadgen writes records to a Kafka cluster at full speed or on a schedule, and measures how
// long they take. `balsa bench` and the comparisons in test/bench both use it.
package loadgen

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/timers"
)

// Load describes the records to write. It ends after Records or Duration, whichever comes first.
type Load struct {
	Records    int64         // 0: no limit
	Duration   time.Duration // 0: no limit
	Rate       float64       // records per second; 0: as fast as the clients take them
	Sizes      []int         // lengths of the values, round-robin
	Partitions int32         // the records name these partitions round-robin; 0: the clients choose

	// Untimed is the number of records without a latency after each one that has it. At full speed,
	// the clock would take processor time from the brokers.
	Untimed int64

	// DrainTimeout is how long acknowledgements may take after Duration. Then the clients are
	// closed, and the meter counts their records as open. 0: no limit.
	DrainTimeout time.Duration
	// Silence is how long records may be open while none is acknowledged. Then the load ends in the
	// same way. 0: no limit.
	Silence time.Duration
}

// interruptTimeout is like Load.DrainTimeout, but it begins when the context ends.
const interruptTimeout = 5 * time.Second

// Produce spreads a load over clients, and returns when m has the outcome of every record. When ctx
// ends, it stops writing and waits a moment for the records on their way.
func Produce(ctx context.Context, clients []*kgo.Client, load Load, m *Meter) error {
	return generate(ctx, clients, load, m, func(*kgo.Record, time.Time) {})
}

// generate is [Produce] with a function that may change each record before it is sent.
func generate(ctx context.Context, clients []*kgo.Client, load Load, m *Meter, prepare func(r *kgo.Record, due time.Time)) error {
	ctx, stopWriting := context.WithCancel(ctx)
	defer stopWriting()
	giveUp := func() { // the records that are still due then count as open
		for _, client := range clients {
			client.Close() // the only way to fail a record that a broker may have stored
		}
	}
	if load.DrainTimeout > 0 {
		defer time.AfterFunc(load.Duration+load.DrainTimeout, giveUp).Stop()
	}
	running, finish := context.WithCancel(context.WithoutCancel(ctx))
	defer finish()
	defer context.AfterFunc(ctx, func() {
		if timers.Sleep(running, interruptTimeout) {
			giveUp()
		}
	})()
	if load.Silence > 0 {
		go watchSilence(running, clients, m, load.Silence, func() {
			stopWriting() // the load may have no other end
			giveUp()
		})
	}
	var writers sync.WaitGroup
	errs := make([]error, len(clients))
	for i, client := range clients {
		share := load
		share.Rate /= float64(len(clients))
		share.Records = (load.Records + int64(len(clients)-1-i)) / int64(len(clients))
		if load.Records > 0 && share.Records == 0 {
			continue
		}
		writers.Go(func() {
			write(ctx, client, share, newPayloads(share.Sizes, uint64(i)), m, prepare)
			errs[i] = client.Flush(context.WithoutCancel(ctx))
		})
	}
	writers.Wait()
	return errors.Join(errs...)
}

// watchSilence calls giveUp if records are open for limit, and none is acknowledged. It ends with ctx.
func watchSilence(ctx context.Context, clients []*kgo.Client, m *Meter, limit time.Duration, giveUp func()) {
	const steps = 10
	hasOpen := func(c *kgo.Client) bool { return c.BufferedProduceRecords() > 0 }
	for silent, served := 0, int64(0); silent <= steps; silent++ {
		if !timers.Sleep(ctx, limit/steps) {
			return
		}
		if now := m.Counts().Records; now != served || !slices.ContainsFunc(clients, hasOpen) {
			silent, served = -1, now
		}
	}
	giveUp()
}

// write hands a load to one client.
func write(ctx context.Context, client *kgo.Client, load Load, values *payloads, m *Meter, prepare func(*kgo.Record, time.Time)) {
	pace := newPace(time.Now(), load.Rate)
	lasting := context.WithoutCancel(ctx)
	untimed := func(r *kgo.Record, err error) { m.Done(len(r.Value), time.Time{}, err) }
	for n := int64(0); load.Records == 0 || n < load.Records; n++ {
		record, done := &kgo.Record{Value: values.next()}, untimed
		if load.Partitions > 0 {
			record.Partition = int32(n % int64(load.Partitions))
		}
		if n%(load.Untimed+1) == 0 {
			due := pace.wait(ctx, n)
			if ctx.Err() != nil || load.Duration > 0 && due.Sub(pace.begin) >= load.Duration {
				return
			}
			prepare(record, due)
			done = func(r *kgo.Record, err error) { m.Done(len(r.Value), due, err) }
		}
		client.Produce(lasting, record, done)
	}
}

// pace is the schedule of an open loop: record n is due at begin + n/rate, whatever happened to the
// records before it.
type pace struct {
	begin    time.Time
	interval time.Duration // 0: closed loop
}

func newPace(begin time.Time, rate float64) pace {
	if rate <= 0 {
		return pace{begin: begin}
	}
	return pace{begin: begin, interval: time.Duration(float64(time.Second) / rate)}
}

// wait waits until record n is due and returns its due time. In a closed loop every record is due
// now. So the latency includes the time that a record waits for room in the client's buffer.
func (p pace) wait(ctx context.Context, n int64) time.Time {
	if p.interval == 0 {
		return time.Now()
	}
	due := p.begin.Add(time.Duration(n) * p.interval)
	// Timers fire up to a millisecond late. So at high rates records go out in small bursts, and keep
	// their due times.
	if ahead := time.Until(due); ahead > 0 {
		timers.Sleep(ctx, ahead)
	}
	return due
}
