package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"balsa/test/bench/measure"
	"balsa/test/harness"
)

// lateElections is the time between a healthy cluster and the reading of its leader epochs.
const lateElections = 5 * time.Second

// measurePartitions creates many partitions, then kills all nodes and starts them again. The topics
// stay, so no other measurement may follow.
func (t *trial) measurePartitions(ctx context.Context) error {
	var topics []string
	for i := range t.topics {
		topics = append(topics, fmt.Sprintf("bench-many-%d", i+1))
	}
	h, err := t.newHealth(topics, t.topicParts)
	if err != nil {
		return err
	}
	defer h.close()
	name := "create " + plural(t.topics*t.topicParts)
	first, err := t.untilHealthy(ctx, h, name, func(ctx context.Context) error { return t.createEach(ctx, topics) })
	if err != nil {
		return err
	}
	t.note(&t.results.partitions, name+", mean leader epoch", first)
	if err := t.cluster.Close(); err != nil {
		return err
	}
	name = "kill -9 of all"
	second, err := t.untilHealthy(ctx, h, name, func(context.Context) error { return t.startAgain() })
	if err != nil {
		return err
	}
	second.value -= first.value
	t.note(&t.results.partitions, name+", growth of the mean leader epoch", second)
	return nil
}

// untilHealthy records the time from the start of a change until the cluster is healthy, and its
// memory. It returns the mean leader epoch.
func (t *trial) untilHealthy(
	ctx context.Context, h *health, name string, change func(context.Context) error,
) (figure, error) {
	bounded, cancel := context.WithTimeout(ctx, t.recovery)
	defer cancel()
	begun, before := time.Now(), measure.ReadTicks()
	err := change(bounded)
	if err == nil {
		err = h.wait(bounded, t.ended)
	}
	took := figure{value: time.Since(begun).Seconds(), steal: measure.ReadTicks().StealSince(before)}
	if err != nil {
		if ctx.Err() != nil || bounded.Err() == nil {
			return figure{}, err
		}
		fmt.Fprintf(os.Stderr, "  %s: not healthy after %v: %v\n", name, t.recovery, err)
		took.value, took.unfinished = t.recovery.Seconds(), true
	}
	t.note(&t.results.partitions, name+", s until healthy", took)
	if err := measure.Sleep(ctx, lateElections); err != nil {
		return figure{}, err
	}
	memory, err := harness.Memory(t.pids...)
	if err != nil {
		return figure{}, err
	}
	t.note(&t.results.partitions, name+", MiB of all nodes", figure{value: float64(memory) / (1 << 20), steal: took.steal})
	epoch, err := h.meanEpoch(ctx)
	return figure{value: epoch, absolute: true, steal: took.steal}, err
}

// createEach creates one topic after the other, because Kafka limits the partitions of a request.
func (t *trial) createEach(ctx context.Context, topics []string) error {
	for _, topic := range topics {
		if err := t.createTopic(ctx, topic, int32(t.topicParts)); err != nil {
			return err
		}
	}
	return nil
}

// startAgain starts the killed nodes, and does not wait for them.
func (p *peer) startAgain() error {
	for _, n := range p.cluster.Nodes {
		if err := n.Start(); err != nil {
			return err
		}
	}
	p.pids = p.cluster.PIDs()
	return nil
}
