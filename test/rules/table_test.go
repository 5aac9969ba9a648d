//go:build e2e

package rules

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"balsa/protocol/queue"
)

// cellsAtOnce is how many cells are active at the same time. Each mostly waits.
const cellsAtOnce = 12

// cell is one rule with one way in, one way out and one number of partitions.
type cell struct {
	*client
	rule       rule
	in         wayIn
	out        wayOut
	partitions int32

	name    string        // of the queue
	slots   chan struct{} // has an element for each active cell
	sources int           // queues that the way in has created
	worker  worker        // nil before the first receive
}

// TestRules plays the table. With -short, each combination of rule, way in and partitions gets one
// way out. These rotate, so each way out still meets each rule and each way in.
func TestRules(t *testing.T) {
	t.Parallel()
	// The queues that wait for a tick have their own node, because many requests cost more with each queue.
	nodes := map[bool]*node{false: startNode(t), true: startNode(t)}
	slots := make(chan struct{}, cellsAtOnce)
	var running sync.WaitGroup
	cells, exempt := table(testing.Short())
	for reason, count := range exempt {
		t.Logf("%d cells do not apply: %s", count, reason)
	}
	for i, c := range cells {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			t.Run(fmt.Sprintf("%s/%s/%s/%d", c.rule.name, c.in.name, c.out.name, c.partitions), func(t *testing.T) {
				c.client, c.name, c.slots = nodes[c.in.kind == tick].connect(t), fmt.Sprint("q", i), slots
				spec := c.rule.spec
				spec.Name, spec.Partitions, spec.NoDeadLetters = c.name, c.partitions, !c.rule.deadLetters
				if c.rule.policy == nil {
					c.create(spec)
				} else {
					c.declareWithPolicy()
				}
				c.rule.play(&c)
			})
		})
	}
	running.Wait()
}

// table returns the cells to play, and counts those that cannot apply by their reasons.
func table(short bool) (cells []cell, exempt map[string]int) {
	exempt = map[string]int{}
	for r, rule := range rules() {
		for p, partitions := range []int32{1, 6} {
			turn := r + p
			for _, in := range waysIn() {
				var row []cell
				for _, out := range waysOut() {
					c := cell{rule: rule, in: in, out: out, partitions: partitions}
					if rule.exempt != nil && rule.exempt(&c) != "" {
						exempt[rule.exempt(&c)]++
					} else {
						row = append(row, c)
					}
				}
				if short && len(row) > 0 {
					turn++
					row = []cell{row[turn%len(row)]}
				}
				cells = append(cells, row...)
			}
		}
	}
	// Ticks come first, so that the other cells run while these wait for the full minute.
	slices.SortStableFunc(cells, func(a, b cell) int { return cmp.Compare(a.in.kind, b.in.kind) })
	return cells, exempt
}

// create creates a queue that ends with the cell.
func (c *cell) create(spec queue.Spec) {
	spec.Visibility = cmp.Or(spec.Visibility, time.Hour)
	_, err := c.queues.Create(c.Context(), spec)
	must(c, err)
	if !spec.NoDeadLetters && spec.DeadLetters == "" {
		c.deleteLater(spec.Name + queue.DeadLetterSuffix)
	}
	c.deleteLater(spec.Name)
}

// deleteLater keeps the node small. Deletion is no subject of the table, so errors are ignored.
func (c *cell) deleteLater(name string) {
	c.Cleanup(func() {
		_, _ = c.admin.DeleteTopic(context.Background(), name)
		_, _ = c.admin.DeleteGroup(context.Background(), name)
	})
}

// sleep lets another cell be active meanwhile.
func (c *cell) sleep(d time.Duration) {
	<-c.slots
	time.Sleep(d)
	c.slots <- struct{}{}
}

// send sends by the cell's way in. A rule calls it once, because a tick takes up to a minute.
func (c *cell) send(messages ...message) {
	c.Helper()
	must(c, c.in.send(c, messages))
}

// sendRefused is send for messages of which some must be refused, with an error that has a text.
func (c *cell) sendRefused(text string, messages ...message) {
	c.Helper()
	if err := c.in.send(c, messages); err == nil || !strings.Contains(err.Error(), text) {
		c.Fatalf("the send returned %v, want a refusal with %q", err, text)
	}
}

// reference sends by the Go package. A way in that chooses other partitions then breaks the rule.
func (c *cell) reference(messages ...message) {
	c.Helper()
	must(c, sendByPackage(c, messages))
}

// receive asks the way out for limit messages, until it has as many as wanted. They must have the
// wanted values, in any order. It returns their receipts.
func (c *cell) receive(limit int, want ...string) (receipts []string) {
	c.Helper()
	if c.worker == nil {
		c.worker = c.out.start(c)
	}
	var got []string
	c.eventually(func() error {
		for _, d := range c.worker.receive(limit) {
			got, receipts = append(got, d.Body), append(receipts, d.ReceiptHandle)
		}
		if len(got) < len(want) {
			return compare("received", got, want)
		}
		return nil
	})
	must(c, compare("received", got, want))
	return receipts
}

// take asks for more messages than any rule sends, and must get exactly the wanted ones.
func (c *cell) take(want ...string) []string {
	c.Helper()
	return c.receive(10, want...)
}

func (c *cell) settle(outcome queue.Kind, receipts []string) { c.worker.settle(outcome, receipts) }

// takeInOrder receives one message at a time.
func (c *cell) takeInOrder(want ...string) {
	c.Helper()
	for _, value := range want {
		c.receive(1, value)
	}
}

// takeAll is take for all messages of the queue.
func (c *cell) takeAll(want ...string) {
	c.Helper()
	must(c, compare("the queue has", c.values(c.name), want))
	c.take(want...)
	c.wantCounts(counts{inFlight: int64(len(want))})
}

// values returns the values of a queue's unfinished messages.
func (c *cell) values(name string) (values []string) {
	for _, m := range c.find(name) {
		values = append(values, string(m.Value))
	}
	return values
}

func (c *cell) find(name string) []queue.Found {
	found, err := c.queues.Find(c.Context(), name, queue.Search{}, 100)
	must(c, err)
	return found
}

type counts struct{ waiting, inFlight, delayed, deadLettering int64 }

func (c *cell) wantCounts(want counts) {
	c.Helper()
	c.awaitCounts(c.name, want)
}

// awaitCounts waits for the counts of a queue. It avoids Stats, which reads all groups of the node.
func (c *cell) awaitCounts(name string, want counts) {
	c.Helper()
	c.eventually(func() error {
		groups, err := c.queues.Describe(c.Context(), name)
		must(c, err)
		var got counts
		for _, s := range groups[name][name] {
			if s.Err != nil {
				return s.Err
			}
			got.waiting += s.Lag - s.InFlight - s.Delayed - s.DeadLettering
			got.inFlight += s.InFlight
			got.delayed += s.Delayed
			got.deadLettering += s.DeadLettering
		}
		if got != want || len(groups[name][name]) == 0 {
			return fmt.Errorf("%s has %+v, want %+v", name, got, want)
		}
		return nil
	})
}

// wantDead waits for the queue's dead letters.
func (c *cell) wantDead(want ...string) {
	c.Helper()
	var got []string
	c.eventually(func() error {
		if got = c.values(c.name + queue.DeadLetterSuffix); len(got) < len(want) {
			return compare("the dead letters are", got, want)
		}
		return nil
	})
	must(c, compare("the dead letters are", got, want))
}

// wantPlaced checks that each message is in its key's partition, or without a key in partition 0.
func (c *cell) wantPlaced() {
	c.Helper()
	for _, m := range c.find(c.name) {
		if want := partitionOf(string(m.Key), c.partitions); m.Partition != want {
			c.Fatalf("%s with key %q is in partition %d, want %d", m.Value, m.Key, m.Partition, want)
		}
	}
}

// wantElapsed checks a lower bound, which a slow machine cannot break. The broker rounds its times.
func (c *cell) wantElapsed(since time.Time, least time.Duration) {
	c.Helper()
	if d := time.Since(since); d < least*9/10 {
		c.Fatalf("the message came after %v, want at least %v", d, least)
	}
}

// compare ignores the order.
func compare(subject string, got, want []string) error {
	got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	if !slices.Equal(got, want) {
		return fmt.Errorf("%s %q, want %q", subject, got, want)
	}
	return nil
}
