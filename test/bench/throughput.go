package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/client/loadgen"
	"balsa/test/bench/measure"
)

// workload is one throughput measurement.
type workload struct {
	partitions int32
	size       int // bytes of a value
}

func (w workload) String() string {
	return fmt.Sprintf("%s B over %s", measure.Count(w.size), plural(int(w.partitions)))
}

// recordOverhead is about the bytes that a record in a batch takes beside its value.
const recordOverhead = 12

// mostRecords returns how many records a load at full speed may write.
func (t *trial) mostRecords(size int) int64 {
	return max(1, min(t.mostBytes, t.room)/int64(size+recordOverhead))
}

// fullSpeed returns a load with a bounded number of records in flight. It ends after d, or before
// it takes too much of the disk.
func (t *trial) fullSpeed(topic string, w workload, d time.Duration) load {
	return load{
		Load: loadgen.Load{
			Partitions: w.partitions, Sizes: []int{w.size}, Duration: d, Records: t.mostRecords(w.size), Untimed: 63,
			DrainTimeout: t.drainTimeout,
		},
		topic: topic, inFlight: t.inFlight,
	}
}

// measureThroughput writes at full speed, then reads everything back. For balsa it measures the
// disk's limit right before and after the writing.
func (t *trial) measureThroughput(ctx context.Context, w workload) error {
	l := t.fullSpeed(t.topic("throughput"), w, t.produce)
	note := func(unit string, f figure) { t.note(&t.results.fullSpeed, w.String()+", "+unit, f) }
	return t.onTopic(ctx, l, func(cl *kgo.Client) error {
		before, err := t.diskLimit(ctx)
		if err != nil {
			return err
		}
		sent, err := t.produceAndSync(ctx, cl, l)
		if err != nil {
			return err
		}
		t.add(w.String()+", at full speed", sent)
		note("MB/s", figure{value: sent.megabytes(), steal: sent.stolen()})
		note("length in s", figure{value: sent.elapsed.Seconds(), absolute: true, steal: sent.stolen()})
		note("servers' CPU µs/record", figure{value: sent.cost.Server.Seconds() * 1e6 / float64(sent.records), steal: sent.stolen()})
		after, err := t.diskLimit(ctx)
		if err != nil {
			return err
		}
		if before.value > 0 {
			note("disk's limit before, MB/s", before)
			note("disk's limit after, MB/s", after)
			note("÷ disk's limit", figure{
				value: sent.megabytes() / ((before.value + after.value) / 2), absolute: true, steal: max(before.steal, sent.stolen(), after.steal),
			})
		}
		read, err := replay(ctx, t.peer, l)
		if err != nil {
			return err
		}
		t.add(w.String()+", read back", read)
		note("read back, MB/s", figure{value: read.megabytes(), steal: read.stolen()})
		note("read back, servers' CPU s/GiB", figure{value: read.cost.Server.Seconds() * (1 << 30) / float64(read.bytes), steal: read.stolen()})
		return nil
	})
}

// diskLimit returns the disk's limit with a writer for each replica, or 0 if it is not measured. It
// first writes the dirty pages of any peer, so that all are read back beside an idle disk.
func (t *trial) diskLimit(ctx context.Context) (figure, error) {
	if err := syncDisk(t.dir); err != nil || !isBalsa(t.name) || t.disk <= 0 {
		return figure{}, err
	}
	before := measure.ReadTicks()
	limit, err := diskLimit(ctx, t.dir, int(t.replicas), t.disk, min(t.mostBytes, t.room/2))
	return figure{value: limit, steal: measure.ReadTicks().StealSince(before)}, err
}

// replay reads a topic from the beginning to its present end.
func replay(ctx context.Context, p *peer, l load) (sample, error) {
	ends, err := p.adm.ListEndOffsets(ctx, l.topic)
	if err != nil {
		return sample{}, fmt.Errorf("read back: %w", err)
	}
	from, next := map[int32]kgo.Offset{}, make([]int64, l.Partitions)
	var r sample
	ends.Each(func(end kadm.ListedOffset) {
		from[end.Partition] = kgo.NewOffset().At(0)
		r.open += int(end.Offset)
	})
	m, err := measure.Start(p.pids)
	if err != nil {
		return r, err
	}
	cl, err := p.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{l.topic: from}))
	if err != nil {
		return r, err
	}
	defer cl.Close()
	bounded, cancel := context.WithDeadline(ctx, m.Since.Add(l.Duration+l.DrainTimeout))
	defer cancel()
	for r.open > 0 && bounded.Err() == nil {
		var gap error
		fetches := cl.PollFetches(bounded)
		fetches.EachRecord(func(rec *kgo.Record) {
			if rec.Offset != next[rec.Partition] {
				gap = fmt.Errorf("partition %d: offset %d follows %d", rec.Partition, rec.Offset, next[rec.Partition]-1)
			}
			next[rec.Partition] = rec.Offset + 1
			r.open--
			r.records++
			r.bytes += int64(len(rec.Value))
		})
		if err := errors.Join(gap, fetches.Err()); err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return r, fmt.Errorf("read back: %w", err)
		}
	}
	r.elapsed, r.cost, err = m.Stop()
	return r, errors.Join(ctx.Err(), err)
}
