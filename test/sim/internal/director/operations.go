package director

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"balsa/protocol/client/operator"
	"balsa/test/internal/check"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// operate carries out the operation of a person, and reports whether it succeeded. A person gives
// up after an error, unless the cluster would stay half changed.
func (d *Director) operate(c *work.Client, s plan.Step, random *rand.Rand) bool {
	record := func(f func() error) bool { return c.Record(string(s.Kind), f) == nil }
	switch s.Kind {
	case plan.HandOver, plan.Reassign:
		return record(func() error { return d.move(c, s, random) })
	case plan.Flap:
		return record(func() error { return d.flap(c, s, random) })
	case plan.AlterTopic:
		size := fmt.Sprint(1 << (10 + random.IntN(8)))
		return record(func() error {
			return work.OperatorOf(c.Kafka()).AlterConfigs(c.Ctx, s.Topic, map[string]*string{"internal.segment.bytes": &size})
		})
	case plan.CreateTopic:
		return record(func() error { return d.useScratchTopic(c, s) })
	case plan.Drain, plan.AddNode, plan.RemoveNode:
		if !d.nodes.TryLock() {
			return false
		}
		defer d.nodes.Unlock()
		done, err := d.changeNodes(c, s, random)
		if err != nil {
			d.Violate(check.Stuck, "%s: %v", s.Kind, err)
		}
		return done && err == nil
	}
	if w := d.works[s.Topic]; w != nil && w.Operate(c, s) {
		return true
	}
	for topic, w := range d.works {
		if topic != s.Topic && w.Operate(c, s) {
			return true
		}
	}
	return false
}

// move gives a partition another preferred leader, or other replicas. One in four of the moves is
// for all coordinator shards instead.
func (d *Director) move(c *work.Client, s plan.Step, random *rand.Rand) error {
	topic, partitions := s.Topic, []int32{d.partitionOf(s)}
	if random.IntN(4) == 0 {
		topic, partitions = "__consumer_offsets", []int32{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15}
	}
	var moves []operator.Move
	for _, partition := range partitions {
		to := d.Cluster.Replicas(topic, partition)
		if len(to) == 0 {
			return fmt.Errorf("the replicas of %s/%d are not known", topic, partition)
		}
		to = append(to[1:], to[0])
		if s.Kind == plan.Reassign {
			to = d.nodeIDs()
			random.Shuffle(len(to), func(i, j int) { to[i], to[j] = to[j], to[i] })
			to = to[:min(len(to), 3+random.IntN(2))]
		}
		moves = append(moves, operator.Move{Topic: topic, Number: partition, To: to})
	}
	if err := work.OperatorOf(c.Kafka()).Move(c.Ctx, moves); err != nil {
		return err
	}
	if s.Kind == plan.Reassign && s.Value == plan.Cancelled {
		time.Sleep(s.For)
		for i := range moves {
			moves[i].To = nil
		}
		return work.OperatorOf(c.Kafka()).Move(c.Ctx, moves) // it fails for a move that has ended
	}
	var set kadm.TopicsSet
	set.Add(topic, partitions...)
	_, err := c.Admin().ElectLeaders(c.Ctx, kadm.ElectPreferredReplica, set)
	return err
}

// flap hands a partition to and fro between two nodes. So a node leads again while work of its
// earlier term is under way.
func (d *Director) flap(c *work.Client, s plan.Step, random *rand.Rand) (err error) {
	partition := d.partitionOf(s)
	to := d.Cluster.Replicas(s.Topic, partition)
	var set kadm.TopicsSet
	set.Add(s.Topic, partition)
	for end := time.Now().Add(s.For); len(to) > 1 && err == nil && time.Until(end) > 0; time.Sleep(time.Duration(random.Int64N(s.Value))) {
		to[0], to[1] = to[1], to[0]
		if err = work.OperatorOf(c.Kafka()).Move(c.Ctx,
			[]operator.Move{{Topic: s.Topic, Number: partition, To: to}}); err == nil {
			_, err = c.Admin().ElectLeaders(c.Ctx, kadm.ElectPreferredReplica, set)
		}
	}
	return err
}

// spreadShards gives the coordinator shards as many replicas as the topics of the plan have.
func (d *Director) spreadShards(c *work.Client) error {
	cluster := work.OperatorOf(c.Kafka())
	layout, err := cluster.Layout(c.Ctx)
	if err != nil {
		return err
	}
	moves, err := operator.PlanResize(layout.Brokers, layout.Partitions, operator.InternalTopics(), d.Env.Plan.Replicas)
	if err != nil || len(moves) == 0 {
		return err
	}
	return errors.Join(cluster.Move(c.Ctx, moves), d.AwaitHealth(c))
}
