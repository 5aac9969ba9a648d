package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"balsa/test/bench/measure"
)

// latency has the times from when a message was due until it was handled, at a fixed low rate. A
// stall counts for every message that was due during it.
type latency struct {
	System   string  `json:"system"`
	Pass     int     `json:"pass"`
	Workers  int     `json:"workers"`
	Messages int     `json:"messages"`
	P50      float64 `json:"p50_ms"`
	P90      float64 `json:"p90_ms"`
	P99      float64 `json:"p99_ms"`
	P999     float64 `json:"p999_ms"`
	Max      float64 `json:"max_ms"`
	// Slices has the 99th percentile of each time slice, for comparison with the other systems at
	// the same time.
	Slices    []float64 `json:"slices_p99_ms"`
	ServerCPU float64   `json:"server_cpu_us"`   // for each message
	Switches  float64   `json:"server_switches"` // context switches of the servers for each message
}

const latencySize = 1024

// measureLatencies measures all systems at once: they alternate in time slices of a second or two
// while the others are idle. So other load on the machine, which changes from minute to minute,
// affects all of them alike.
func measureLatencies(ctx context.Context, s *settings, dir string) (all []latency, err error) {
	systems := map[string]system{}
	defer func() {
		for _, sys := range systems {
			err = errors.Join(err, sys.stop())
		}
	}()
	for _, name := range s.systems {
		if systems[name], err = start(ctx, s, filepath.Join(dir, "latency-"+name), name); err != nil {
			delete(systems, name)
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	for pass := range s.passes {
		for _, workers := range s.workers {
			results, err := interleaved(ctx, s, systems, workers, pass)
			if err != nil {
				return nil, err
			}
			all = append(all, results...)
		}
	}
	return all, nil
}

// interleaved measures each system with so many consumers on a queue of one shard.
func interleaved(ctx context.Context, s *settings, systems map[string]system, workers, pass int) ([]latency, error) {
	count := max(int(s.latency/s.slice), 1)
	queue := fmt.Sprintf("latency-%d-%d", workers, pass)
	subjects := map[string]*subject{}
	for name, sys := range systems {
		sub, err := newSubject(ctx, s, sys, queue, workers, count*int(s.slice.Seconds()*float64(s.rate)))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		subjects[name] = sub
	}
	if err := measure.Sleep(ctx, s.joinTime); err != nil { // consumers join their groups
		return nil, err
	}
	for i := range count {
		for j := range s.systems {
			name := s.systems[(i+j)%len(s.systems)]
			if err := subjects[name].slice(ctx, s); err != nil {
				return nil, fmt.Errorf("latency of %s: %w", name, err)
			}
		}
	}
	for name, sub := range subjects {
		if err := sub.close(ctx); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	results := make([]latency, len(s.systems))
	for i, name := range s.systems {
		results[i] = subjects[name].result()
		results[i].System, results[i].Workers, results[i].Pass = name, workers, pass
	}
	return results, nil
}

// subject is a system whose latency is measured.
type subject struct {
	pids      []int
	consumers []consumer
	producer  producer
	tally     *tally
	began     time.Time
	took      []atomic.Int64 // nanoseconds, by the number of the message
	sent      int
	slices    []float64
	cost      measure.Cost
}

func newSubject(ctx context.Context, s *settings, sys system, queue string, workers, messages int) (*subject, error) {
	sub := &subject{pids: sys.pids(), tally: newTally(), began: time.Now(), took: make([]atomic.Int64, messages)}
	if err := sys.create(ctx, queue, 1); err != nil {
		return nil, err
	}
	for n := range workers {
		c, err := sys.consumer(ctx, queue, work{number: n, shards: 1, inFlight: max(s.inFlight/workers, 1), rest: true}, sub.handle)
		if err != nil {
			return nil, fmt.Errorf("consumer: %w", err)
		}
		sub.consumers = append(sub.consumers, c)
	}
	p, err := sys.producer(ctx, queue, 1, s.inFlight)
	if err != nil {
		return nil, fmt.Errorf("producer: %w", err)
	}
	sub.producer = p
	return sub, nil
}

// handle takes a message. It begins with its number and the time when it was due.
func (sub *subject) handle(body []byte) {
	due := time.Duration(binary.BigEndian.Uint64(body[8:]))
	sub.took[binary.BigEndian.Uint64(body)].CompareAndSwap(0, int64(time.Since(sub.began)-due))
	sub.tally.handle(body)
}

// slice sends for one time slice, and waits until all messages are handled.
func (sub *subject) slice(ctx context.Context, s *settings) error {
	m, err := measure.Start(sub.pids)
	if err != nil {
		return err
	}
	first, n := sub.sent, int(s.slice.Seconds()*float64(s.rate))
	for i := range n {
		due := m.Since.Add(time.Duration(i) * time.Second / time.Duration(s.rate))
		time.Sleep(time.Until(due))
		body := slices.Clone(s.payload[i : i+latencySize])
		binary.BigEndian.PutUint64(body, uint64(sub.sent))
		binary.BigEndian.PutUint64(body[8:], uint64(due.Sub(sub.began)))
		sub.sent++
		if err := sub.producer.send(ctx, body, sub.tally.confirmed); err != nil {
			return fmt.Errorf("produce: %w", err)
		}
	}
	if err := errors.Join(sub.producer.flush(ctx), sub.tally.await(ctx, int64(sub.sent))); err != nil {
		return err
	}
	_, cost, err := m.Stop()
	sub.cost.Server += cost.Server
	sub.cost.Switches += cost.Switches
	sub.slices = append(sub.slices, percentile(sub.sorted(first, first+n), 99))
	return err
}

func (sub *subject) close(ctx context.Context) error {
	return errors.Join(sub.producer.close(), finish(ctx, sub.consumers), closeAll(sub.consumers))
}

func (sub *subject) sorted(first, end int) []time.Duration {
	sorted := make([]time.Duration, 0, end-first)
	for i := first; i < end; i++ {
		sorted = append(sorted, time.Duration(sub.took[i].Load()))
	}
	slices.Sort(sorted)
	return sorted
}

func percentile(sorted []time.Duration, p float64) float64 {
	return measure.Percentile(sorted, p).Seconds() * 1e3
}

func (sub *subject) result() latency {
	sorted, n := sub.sorted(0, sub.sent), float64(sub.sent)
	return latency{
		Messages: sub.sent, P50: percentile(sorted, 50), P90: percentile(sorted, 90), P99: percentile(sorted, 99),
		P999: percentile(sorted, 99.9), Max: percentile(sorted, 100), Slices: sub.slices,
		ServerCPU: float64(sub.cost.Server.Microseconds()) / n, Switches: float64(sub.cost.Switches) / n,
	}
}
