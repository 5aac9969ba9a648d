package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"balsa/test/bench/measure"
)

// Topics are created and deleted in blocks, because the system counts processor time in steps of
// 10 ms.
const (
	topicBlocks = 5
	blockTopics = 20
)

// change is what it costs to create or to delete one topic.
type change struct {
	took time.Duration // median
	cpu  time.Duration
}

// measureTopics prints the cost of one topic more beside few and beside many topics, each with one
// partition.
func measureTopics(ctx context.Context, s *settings, programs *programs) error {
	rows := [][]string{{"", "create, ms", "CPU ms", "delete, ms", "CPU ms"}}
	for _, name := range s.peers {
		all, err := topicsOf(ctx, s, programs, name)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		for i, pair := range all {
			row := []string{fmt.Sprintf("%s beside %s topics", name, measure.Count(s.beside[i]))}
			for _, c := range pair {
				row = append(row, short(ms(c.took)), short(ms(c.cpu)))
			}
			rows = append(rows, row)
		}
	}
	measure.Table(os.Stdout, rows)
	fmt.Printf("\nEach topic has one partition. Medians of the times, and means of the costs, of %d topics; "+
		"what the idle server needs is taken off.\n", topicBlocks*blockTopics)
	return nil
}

// topicsOf returns the costs of creation and deletion beside each number of topics.
func topicsOf(ctx context.Context, s *settings, programs *programs, name string) (all [][2]change, err error) {
	p, err := programs.start(ctx, name)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, p.stop()) }()
	has := 0
	for _, beside := range s.beside {
		fmt.Fprintf(os.Stderr, "%s: beside %d topics\n", name, beside)
		var more []string
		for ; has < beside; has++ {
			more = append(more, fmt.Sprintf("idle-%d", has))
		}
		if err := p.hold(ctx, 1, more...); err != nil {
			return nil, err
		}
		// Wait until the background work of the creation is done.
		if err := measure.Sleep(ctx, 5*time.Second); err != nil {
			return nil, err
		}
		idle, err := watch(ctx, p, 5*time.Second)
		if err != nil {
			return nil, err
		}
		pair, err := changeTopics(ctx, p, idle)
		if err != nil {
			return nil, err
		}
		all = append(all, pair)
	}
	return all, nil
}

func changeTopics(ctx context.Context, p *peer, idle idleness) ([2]change, error) {
	var created, deleted block
	for range topicBlocks {
		if err := created.run(ctx, p, idle, func(name string) error {
			_, err := p.adm.CreateTopic(ctx, 1, p.replicas, p.config, name)
			return err
		}); err != nil {
			return [2]change{}, fmt.Errorf("create a topic: %w", err)
		}
		if err := deleted.run(ctx, p, idle, func(name string) error {
			_, err := p.adm.DeleteTopic(ctx, name)
			return err
		}); err != nil {
			return [2]change{}, fmt.Errorf("delete a topic: %w", err)
		}
	}
	return [2]change{created.change(), deleted.change()}, nil
}

// block adds up changes of one kind.
type block struct {
	took []time.Duration
	cpu  time.Duration
}

func (b *block) run(ctx context.Context, p *peer, idle idleness, f func(name string) error) error {
	m, err := measure.Start(p.pids)
	if err != nil {
		return err
	}
	for i := range blockTopics {
		start := time.Now()
		if err := f(fmt.Sprintf("one-more-%d", i)); err != nil {
			return err
		}
		b.took = append(b.took, time.Since(start))
	}
	// Work in the background counts.
	if err := measure.Sleep(ctx, 500*time.Millisecond); err != nil {
		return err
	}
	took, c, err := m.Stop()
	b.cpu += c.Server - time.Duration(idle.cpu*float64(took))
	return err
}

func (b *block) change() change {
	slices.Sort(b.took)
	n := len(b.took)
	return change{measure.Percentile(b.took, 50), b.cpu / time.Duration(n)}
}
