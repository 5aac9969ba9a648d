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

// The everyday load is that of the OpenMessaging Benchmark, by which people compare brokers.
const (
	everydayPartitions = 100
	everydayProducers  = 4
	everydayConsumers  = 2
	everydayRate       = 20_000_000 / pacedSize // records per second
	everydayLinger     = time.Millisecond
	everydayBatch      = 16 << 10

	everydayLegend = "20 MB/s of 1 KiB records without keys, from 4 producers with a linger of 1 ms and batches of\n" +
		"16 KiB, over 100 partitions. 2 consumers share the partitions. Latency runs from the time when a record\n" +
		"was due until it was consumed. Bytes and writes are the block device's, with the pages that were still dirty."
)

// measureEveryday measures the everyday load.
func (t *trial) measureEveryday(ctx context.Context) error {
	sent, received, err := t.everyday(ctx, t.topic("everyday"), t.latency)
	if err != nil {
		return err
	}
	if !received.keptUp() {
		return fmt.Errorf("the consumers got only %.0f of %d records/s", received.rate(), everydayRate)
	}
	note := func(row string, value float64) {
		t.note(&t.results.everyday, row, figure{value: value, steal: sent.stolen()})
	}
	note("p50 in ms", received.p50)
	note("p99 in ms", received.p99)
	note("servers' CPU, µs per record", sent.cost.Server.Seconds()*1e6/float64(sent.records))
	note("bytes written per byte", float64(sent.cost.Written)/float64(sent.bytes))
	note("writes/s of each node", float64(sent.cost.Writes)/sent.elapsed.Seconds()/float64(t.replicas))
	return nil
}

// everyday runs the everyday load on a new topic.
func (t *trial) everyday(ctx context.Context, topic string, length time.Duration) (sent, received sample, err error) {
	l := t.paced(topic, everydayPartitions, everydayRate, []int{pacedSize}, length)
	if err := t.fits(int64(l.Rate*length.Seconds()), pacedSize); err != nil {
		return sent, received, err
	}
	err = t.onTopic(ctx, l, func(*kgo.Client) error {
		e := loadgen.Exchange{Load: l.Load, Wait: t.drainTimeout}
		e.Load.Partitions = 0 // the producers choose
		defer func() {
			for _, cl := range append(e.Producers, e.Consumers...) {
				cl.Close()
			}
		}()
		if err := t.connectEveryday(ctx, topic, &e); err != nil {
			return err
		}
		m, err := measure.Start(t.pids)
		if err != nil {
			return err
		}
		e.Sent, e.Received = loadgen.NewMeter(), loadgen.NewMeter()
		if err := e.Run(ctx); err != nil {
			return err
		}
		if sent, err = sampleOf(l, e.Sent, m); err != nil {
			return err
		}
		received, err = sampleOf(l, e.Received, m)
		received.open = sent.records + sent.open - received.records
		return cmp.Or(err, t.addDirtyPages(&sent.cost), ctx.Err())
	})
	return sent, received, err
}

// connectEveryday adds the clients of the everyday load to e. Each partition has one record so far.
func (t *trial) connectEveryday(ctx context.Context, topic string, e *loadgen.Exchange) error {
	for range everydayProducers {
		cl, err := t.client(
			kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(everydayLinger),
			kgo.ProducerBatchMaxBytes(everydayBatch),
			// Like Java's producer, it moves to another partition after the bytes of one batch.
			kgo.RecordPartitioner(kgo.UniformBytesPartitioner(everydayBatch, false, false, nil)),
			kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(1<<20),
		)
		if err != nil {
			return err
		}
		e.Producers = append(e.Producers, cl)
		if err := cl.ProduceSync(ctx, &kgo.Record{}).FirstErr(); err != nil { // too short to be counted
			return fmt.Errorf("produce: %w", err)
		}
	}
	for i := range int32(everydayConsumers) {
		from := map[int32]kgo.Offset{}
		for p := i; p < everydayPartitions; p += everydayConsumers {
			from[p] = kgo.NewOffset().At(0)
		}
		cl, err := t.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}))
		if err != nil {
			return err
		}
		e.Consumers = append(e.Consumers, cl)
		for read := 0; read < len(from); {
			fetches := cl.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				return fmt.Errorf("consume: %w", err)
			}
			read += fetches.NumRecords()
		}
	}
	return nil
}
