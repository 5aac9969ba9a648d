package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/client/loadgen"
	"balsa/test/bench/measure"
)

// load describes the records that a producer sends to the partitions of a topic round-robin.
type load struct {
	loadgen.Load
	topic    string
	inFlight int // unacknowledged records at most
}

// paced returns a load at a fixed rate, whose client never waits for room.
func (s *settings) paced(topic string, partitions int32, rate int, sizes []int, duration time.Duration) load {
	return load{
		Load: loadgen.Load{
			Partitions: partitions, Rate: float64(rate), Sizes: sizes, Duration: duration, DrainTimeout: s.drainTimeout,
		},
		topic: topic, inFlight: 1 << 20,
	}
}

// sample is one measurement of a peer.
type sample struct {
	pass     int
	elapsed  time.Duration // from the first to the last acknowledgement, or until the timeout ended
	wanted   int           // records per second; 0: at full speed
	records  int           // served
	open     int           // not served when the timeout ended
	p50, p99 float64       // ms since a record was due; open records count with their age
	bytes    int64         // of the served records' values
	cost     measure.Cost
}

// produce sends a load with a client of peer.onTopic. Records that are still open when the timeout
// ends are counted and given up.
func produce(ctx context.Context, p *peer, cl *kgo.Client, l load) (sample, error) {
	m, err := measure.Start(p.pids)
	if err != nil {
		return sample{}, err
	}
	meter := loadgen.NewMeter()
	if err := loadgen.Produce(ctx, []*kgo.Client{cl}, l.Load, meter); err != nil {
		return sample{}, fmt.Errorf("produce: %w", err)
	}
	if err := ctx.Err(); err != nil { // an interrupted load is no measurement
		return sample{}, err
	}
	return sampleOf(l, meter, m)
}

// produceAndSync is produce, but its cost includes the pages that are still dirty at the end. Otherwise
// a peer without fsync would seem to write little during a short load.
func (t *trial) produceAndSync(ctx context.Context, cl *kgo.Client, l load) (sample, error) {
	sent, err := produce(ctx, t.peer, cl, l)
	if err != nil {
		return sent, err
	}
	err = t.addDirtyPages(&sent.cost)
	return sent, err
}

// addDirtyPages writes the pages that are dirty, and adds that to cost.
func (t *trial) addDirtyPages(cost *measure.Cost) error {
	m, err := measure.Start(nil)
	if err := cmp.Or(err, syncDisk(t.dir)); err != nil {
		return err
	}
	_, late, err := m.Stop()
	cost.Written += late.Written
	cost.Writes += late.Writes
	return err
}

// sampleOf returns the outcome of a load that has just ended.
func sampleOf(l load, meter *loadgen.Meter, m *measure.Meter) (sample, error) {
	counts, latency := meter.Counts(), meter.Latency()
	if counts.Err != nil {
		return sample{}, fmt.Errorf("produce: %w", counts.Err)
	}
	elapsed, cost, err := m.Stop()
	return sample{
		elapsed: elapsed - counts.First, wanted: int(l.Rate), records: int(counts.Records), open: int(counts.Open),
		p50: latency.P50, p99: latency.P99, bytes: counts.Bytes, cost: cost,
	}, err
}

// rate returns the records served per second.
func (s sample) rate() float64 {
	rate := float64(s.records) / s.elapsed.Seconds()
	if s.wanted > 0 { // a late first acknowledgement makes the time between the two too short
		return min(rate, float64(s.wanted))
	}
	return rate
}

// megabytes returns the MB of values served per second.
func (s sample) megabytes() float64 { return float64(s.bytes) / 1e6 / s.elapsed.Seconds() }

// keptUp says whether the peer served the wanted rate.
func (s sample) keptUp() bool { return s.open == 0 && s.rate() >= 0.95*float64(s.wanted) }
