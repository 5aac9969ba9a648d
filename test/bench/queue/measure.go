package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/test/bench/measure"
	"balsa/test/harness"
)

// workload is one throughput measurement.
type workload struct {
	Shards int `json:"shards"`
	Size   int `json:"size"` // bytes of a message
}

// throughput is the result of one measurement.
type throughput struct {
	System    string   `json:"system"`
	Pass      int      `json:"pass"`
	Workload  workload `json:"workload"`
	Messages  int64    `json:"messages"`
	Produce   float64  `json:"produce_seconds"` // until the last one was confirmed
	Total     float64  `json:"total_seconds"`   // until the last one was acknowledged
	Again     int64    `json:"redelivered"`
	ServerCPU float64  `json:"server_cpu_seconds"`
	ClientCPU float64  `json:"client_cpu_seconds"`
	Written   int64    `json:"disk_bytes"`   // sent to the disk by all nodes
	Memory    int64    `json:"memory_bytes"` // resident, of all nodes, at the end
}

// tally counts every message once. The first eight bytes of a message are its number. It is safe
// for concurrent use.
type tally struct {
	next   atomic.Uint64 // number of the next message to send
	seen   []atomic.Uint64
	first  atomic.Int64 // messages seen
	again  atomic.Int64
	failed atomic.Pointer[error] // the first message that was not confirmed
}

// maxMessages limits the messages of a measurement.
const maxMessages = 1 << 26

func newTally() *tally { return &tally{seen: make([]atomic.Uint64, maxMessages/64)} }

func (t *tally) handle(body []byte) {
	n := binary.BigEndian.Uint64(body)
	bit := uint64(1) << (n % 64)
	if t.seen[n/64].Or(bit)&bit != 0 {
		t.again.Add(1)
		return
	}
	t.first.Add(1)
}

func (t *tally) confirmed(err error) {
	if err != nil {
		t.failed.CompareAndSwap(nil, &err)
	}
}

// measureThroughput produces for a while, as fast as the limit of messages in flight allows.
// Consumers handle and acknowledge the messages meanwhile. It ends when the queue is empty.
func measureThroughput(ctx context.Context, s *settings, sys system, queue string, w workload) (throughput, error) {
	r := throughput{Workload: w}
	if err := sys.create(ctx, queue, w.Shards); err != nil {
		return r, err
	}
	t := newTally()
	handle, open := t.handle, make(chan struct{})
	begin := sync.OnceFunc(func() { close(open) })
	defer begin()
	if s.backlog {
		handle = func(body []byte) {
			<-open
			t.handle(body)
		}
	}
	var consumers []consumer
	for n := range s.consumers {
		c, err := sys.consumer(ctx, queue, work{number: n, shards: w.Shards, inFlight: max(s.inFlight/s.consumers, 1)}, handle)
		if err != nil {
			return r, fmt.Errorf("consumer: %w", err)
		}
		consumers = append(consumers, c)
	}
	var producers []producer
	for range s.producers {
		p, err := sys.producer(ctx, queue, w.Shards, max(s.inFlight/s.producers, 1))
		if err != nil {
			return r, fmt.Errorf("producer: %w", err)
		}
		producers = append(producers, p)
	}
	if err := measure.Sleep(ctx, s.joinTime); err != nil { // consumers join their groups
		return r, err
	}
	m, err := measure.Start(sys.pids())
	if err != nil {
		return r, err
	}
	if err := produce(ctx, s, t, producers, w.Size, m.Since.Add(s.duration)); err != nil {
		return r, err
	}
	r.Produce = time.Since(m.Since).Seconds()
	begin()
	r.Messages = int64(t.next.Load())
	if err := t.await(ctx, r.Messages); err != nil {
		return r, err
	}
	if err := finish(ctx, consumers); err != nil {
		return r, err
	}
	r.Total = time.Since(m.Since).Seconds()
	r.Again = t.again.Load()
	if err := r.charge(sys, m); err != nil {
		return r, err
	}
	return r, closeAll(consumers)
}

// finish finishes all consumers at once.
func finish(ctx context.Context, consumers []consumer) error {
	return atOnce(consumers, func(c consumer) error { return c.finish(ctx) })
}

// closeAll closes all consumers at once, because each may wait for the end of its last request.
func closeAll(consumers []consumer) error { return atOnce(consumers, consumer.close) }

func atOnce(consumers []consumer, do func(consumer) error) error {
	errs := make([]error, len(consumers))
	var doing sync.WaitGroup
	for i, c := range consumers {
		doing.Go(func() { errs[i] = do(c) })
	}
	doing.Wait()
	return errors.Join(errs...)
}

// charge adds the cost of the measurement.
func (r *throughput) charge(sys system, m *measure.Meter) error {
	_, c, err := m.Stop()
	if err != nil {
		return err
	}
	r.ServerCPU, r.ClientCPU, r.Written = c.Server.Seconds(), c.Client.Seconds(), c.Written
	r.Memory, err = harness.Memory(sys.pids()...)
	return err
}

// produce sends with all producers until the end of the measurement, waits for the confirmations
// and closes the producers.
func produce(ctx context.Context, s *settings, t *tally, producers []producer, size int, end time.Time) error {
	errs := make([]error, len(producers))
	var sending sync.WaitGroup
	for i, p := range producers {
		sending.Go(func() {
			rng := rand.New(rand.NewPCG(uint64(i), 4))
			for time.Now().Before(end) && errs[i] == nil {
				for range 16 {
					at := rng.IntN(len(s.payload) - size)
					body := slices.Clone(s.payload[at : at+size])
					binary.BigEndian.PutUint64(body, t.next.Add(1)-1)
					if errs[i] = p.send(ctx, body, t.confirmed); errs[i] != nil {
						return
					}
				}
			}
			errs[i] = errors.Join(p.flush(ctx), p.close())
		})
	}
	sending.Wait()
	err := errors.Join(errs...)
	if failed := t.failed.Load(); failed != nil {
		err = errors.Join(err, fmt.Errorf("a message was not confirmed: %w", *failed))
	}
	if err != nil {
		return fmt.Errorf("produce: %w", err)
	}
	return nil
}

// await waits until n messages are handled. It fails if none is handled for too long.
func (t *tally) await(ctx context.Context, messages int64) error {
	const timeout = time.Minute
	best, since := int64(-1), time.Now()
	for {
		n := t.first.Load()
		switch {
		case n == messages:
			return nil
		case n > best:
			best, since = n, time.Now()
		case time.Since(since) > timeout:
			return fmt.Errorf("%d of %d messages came, and no more for %v", n, messages, timeout)
		}
		if err := measure.Sleep(ctx, time.Millisecond); err != nil {
			return err
		}
	}
}
