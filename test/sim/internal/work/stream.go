package work

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// stream is a topic with idempotent producers, a reader, and a group with the topic's name.
type stream struct{ topic }

func (s *stream) Create(c *Client) error { return s.createTopic(c, s.Topic) }

func (s *stream) Start() {
	s.writers(s.crowd(1), "producer", produce)
	if !s.Has(plan.Strict) { // it gives up records
		s.writers(1, "pipeliner", producePipelined)
	}
	s.startRereader(s.Topic)
	if s.Has(plan.CommandLine) && s.Follow != nil {
		s.readers(1, "reader", func(c *Client) { follow(c, "") })
		s.readers(2, "member", func(c *Client) { follow(c, s.Topic) })
		return
	}
	s.readers(1, "reader", reader(s.Topic))
	s.readers(2, "member", member)
	s.writers(1, "watcher", func(c *Client) { watchOffsets(c, s.Topic, nil) })
}

// follow runs `balsa consume`, again and again as a service manager would.
func follow(c *Client, group string) {
	for {
		for partition := range int32(c.Partitions) {
			c.note(history.Event{Op: history.Assign, Partition: partition})
		}
		c.complain("balsa consume", c.Follow(c.Ctx, c.dial, c.brokers(), c.Topic, group, func(r *kgo.Record) {
			if group != "" { // the command does not tell when it gets a partition
				c.note(history.Event{Op: history.Assign, Partition: r.Partition})
			}
			e := eventOf(history.Read, r)
			e.Group = group
			c.note(e)
		}))
		if !c.sleep(time.Second) {
			return
		}
	}
}

// groupOptions are those of a member of the group with the work's name.
func (c *Client) groupOptions() []kgo.Opt {
	session := c.Plan.Settings.Session
	options := append(c.consumerOptions(c.Topic),
		kgo.ConsumerGroup(c.Topic), kgo.SessionTimeout(session), kgo.HeartbeatInterval(session/3), kgo.RebalanceTimeout(2*session))
	switch {
	case c.Has(plan.Eager):
		options = append(options, kgo.Balancers(kgo.RangeBalancer()))
	case c.Has(plan.KIP848):
		options = append(options, kgo.ServerSideBalancer())
	}
	if c.static {
		options = append(options, kgo.InstanceID(c.machine))
	}
	return options
}

// member reads as a member of the group, and commits what it has read.
func member(c *Client) {
	exchanges := new(exchanges)
	kafka := c.connect(append(c.groupOptions(), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(), kgo.WithHooks(exchanges),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, assigned map[string][]int32) {
			for _, partition := range assigned[c.Topic] {
				c.note(history.Event{Op: history.Assign, Partition: partition, Group: c.Topic})
			}
		}))...)
	defer kafka.CloseAllowingRebalance()
	for c.sleep(c.Pace) {
		if records := c.noteReads(history.Read, c.Topic, kafka.PollFetches(c.Ctx)); len(records) > 0 {
			commit(c, kafka, exchanges, records)
		}
		kafka.AllowRebalance()
	}
}

func commit(c *Client, kafka *kgo.Client, exchanges *exchanges, records []*kgo.Record) {
	offsets := map[int32]int64{}
	for _, r := range records {
		offsets[r.Partition] = r.Offset + 1
	}
	begin, before := c.History.Now(), exchanges.commits.Load()
	var calls []call
	for partition, offset := range offsets {
		calls = append(calls, c.begin(history.Event{Op: history.Set, Group: c.Topic, Partition: partition, Offset: offset}))
	}
	err := kafka.CommitRecords(c.Ctx, records...)
	for _, call := range calls {
		_ = call.end(err)
	}
	if exchanges.commits.Load() > before+1 { // an earlier attempt may still take effect
		for partition, offset := range offsets {
			c.note(history.Event{Op: history.Set, Begin: begin, Outcome: history.Unknown, Group: c.Topic, Partition: partition, Offset: offset})
		}
	}
}

func (s *stream) Operate(c *Client, step plan.Step) bool {
	return step.Kind == plan.Truncate && !s.Has(plan.Compaction) && s.truncate(c, s.Topic, step.Seed)
}

func (s *stream) Finish(c *Client) error {
	return inOrder(
		func() error { return s.seal(c, s.Topic) },
		func() error { return s.awaitReaders(c, s.Topic, "") },
		func() error { return s.awaitReaders(c, s.Topic, s.Topic) },
		func() error { return s.readAll(c, s.Topic) },
		func() error { return s.readReplicas(c) },
	)
}

// replicas returns the racks of the nodes that are read one by one in the end.
func (s *stream) replicas() (racks []string) {
	if s.Has(plan.Strict) && s.Plan.Settings.FollowerReads {
		for _, n := range s.Cluster.Nodes() {
			racks = append(racks, Rack(n.ID))
		}
	}
	return racks
}

func (s *stream) readReplicas(c *Client) error {
	for _, rack := range s.replicas() {
		if err := s.readUpTo(c, s.Topic, lastKey, rack); err != nil {
			return fmt.Errorf("in %s: %w", rack, err)
		}
	}
	if s.Has(plan.Strict) && s.Has(plan.Compaction) && lacksKey(s.History.Of(s.Topic)) {
		c.note(history.Event{Op: history.Reached, Topic: s.Topic, Label: plan.LostTombstone, Offset: -1})
	}
	return nil
}

// lacksKey reports whether the final readers have found no record of a key that was stored.
func lacksKey(events []*history.Event) bool {
	found := map[string]bool{}
	for _, e := range events {
		found[e.Key] = found[e.Key] || e.Op == history.Final
	}
	return slices.ContainsFunc(events, func(e *history.Event) bool {
		return e.Op == history.Send && e.Outcome == history.OK && !found[e.Key]
	})
}

// inOrder calls functions until one fails.
func inOrder(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (s *stream) promise() check.Stream {
	promise := check.Stream{Compacted: s.Has(plan.Compaction), Skew: s.Plan.Skew(), Group: s.Topic}
	promise.Complete = s.Has(plan.Strict) && !promise.Compacted
	if s.Has(plan.Retention) {
		promise.Retention = retention
	}
	return promise
}

func (s *stream) Check(r *check.Report) {
	events := s.History.Of(s.Topic)
	for _, rack := range append(s.replicas(), "") {
		ofOthers := func(e *history.Event) bool { return e.Op == history.Final && e.Group != rack }
		s.promise().Check(slices.DeleteFunc(slices.Clone(events), ofOthers), r)
	}
	check.Registers(events, r)
	check.Commits(events, r)
}
