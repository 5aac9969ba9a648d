package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/loadgen"
	"balsa/test/bench/measure"
)

// workload is one throughput measurement.
type workload struct {
	partitions int32
	size       int // bytes of a value
}

// measureThroughput writes for a while with a bounded number of records in flight, then reads
// everything back.
func measureThroughput(ctx context.Context, s *settings, p *peer, w workload, add func(string, sample)) error {
	l := load{
		Load:  loadgen.Load{Partitions: w.partitions, Sizes: []int{w.size}, Duration: s.produce, Untimed: 63, Patience: s.patience},
		topic: fmt.Sprintf("bench-%d-%d", w.partitions, w.size), inFlight: s.inFlight,
	}
	name := fmt.Sprintf("%s B over %s", measure.Count(w.size), plural(int(w.partitions)))
	return p.onTopic(ctx, l, func(cl *kgo.Client) error {
		sent, err := produce(ctx, p, cl, l)
		if err != nil {
			return err
		}
		add(name+", at full speed", sent)
		read, err := replay(ctx, p, l)
		add(name+", read back", read)
		return err
	})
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
	bounded, cancel := context.WithDeadline(ctx, m.Since.Add(l.Duration+l.Patience))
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
