package director

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/balance"
	"balsa/internal/operator"
	"balsa/test/sim/internal/check"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// mostNodes is the largest size of a cluster.
const mostNodes = 5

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
	var moves []balance.Move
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
		moves = append(moves, balance.Move{Topic: topic, Number: partition, To: to})
	}
	if err := work.OperatorOf(c.Kafka()).Move(c.Ctx, moves); err != nil {
		return err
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
		if err = work.OperatorOf(c.Kafka()).Move(c.Ctx, []balance.Move{{Topic: s.Topic, Number: partition, To: to}}); err == nil {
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
	moves, err := balance.Resize(layout.Brokers, layout.Partitions, operator.InternalTopics(), d.Env.Plan.Replicas)
	if err != nil || len(moves) == 0 {
		return err
	}
	return errors.Join(cluster.Move(c.Ctx, moves), d.awaitHealth(c))
}

// changeNodes drains, adds or removes a node, if the cluster has the size for that.
func (d *Director) changeNodes(c *work.Client, s plan.Step, random *rand.Rand) (done bool, err error) {
	nodes, cluster := d.nodeIDs(), work.OperatorOf(c.Kafka())
	if s.Kind == plan.AddNode || len(nodes) <= d.Env.Plan.Replicas && len(nodes) < mostNodes {
		if len(nodes) == mostNodes {
			return false, nil
		}
		if err := d.addNode(c); err != nil || s.Kind == plan.AddNode {
			return true, err
		}
	} else if len(nodes) <= d.Env.Plan.Replicas {
		return false, nil
	}
	node := nodes[random.IntN(len(nodes))]
	d.Cluster.Note("drains node %d", node)
	if err := c.Await("cordon", func(ctx context.Context) error { return cluster.Cordon(ctx, node, true) }); err != nil {
		return true, err
	}
	if s.Kind == plan.Drain {
		_ = c.Record("drain", func() error { return d.drain(c.Ctx, c, node) })
		time.Sleep(s.For)
		return true, c.Await("uncordon", func(ctx context.Context) error { return cluster.Cordon(ctx, node, false) })
	}
	return true, d.removeNode(c, node)
}

func (d *Director) addNode(c *work.Client) error {
	if err := d.Cluster.AddNode(); err != nil {
		return err
	}
	cluster, want := work.OperatorOf(c.Kafka()), d.nodeIDs()
	return c.Await("add a node", func(ctx context.Context) error {
		layout, err := cluster.Layout(ctx)
		if err != nil {
			return err
		}
		if err := layout.Known(want...); err != nil {
			return err
		}
		moves, err := layout.PlanGrowth()
		if err != nil {
			return err
		}
		return cluster.Move(ctx, moves)
	})
}

// drain asks for the moves that empty a node. A partition that has a replica on every node gets one
// replica less.
func (d *Director) drain(ctx context.Context, c *work.Client, node int32) error {
	cluster := work.OperatorOf(c.Kafka())
	layout, err := cluster.Layout(ctx)
	if err != nil {
		return err
	}
	var moves []balance.Move
	for _, p := range layout.Partitions {
		if len(p.Replicas) >= len(d.nodeIDs()) && slices.Contains(p.Replicas, node) {
			to := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return id == node })
			moves = append(moves, balance.Move{Topic: p.Topic, Number: p.Number, To: to})
		}
	}
	balance.Apply(layout.Partitions, moves)
	more, err := layout.PlanDrain(node)
	if err != nil {
		return err
	}
	return cluster.Move(ctx, append(moves, more...))
}

func (d *Director) removeNode(c *work.Client, node int32) error {
	cluster := work.OperatorOf(c.Kafka())
	err := c.Await("drain", func(ctx context.Context) error {
		if err := d.drain(ctx, c, node); err != nil {
			return err
		}
		moves, err := cluster.Moves(ctx)
		if err == nil && len(moves) > 0 {
			err = fmt.Errorf("these partitions still move: %v", moves.Partitions())
		}
		return err
	})
	if err != nil {
		return err
	}
	// A node that starts again after its removal joins anew, so it is stopped first.
	d.Cluster.RemoveNode(node)
	return c.Await("unregister", func(ctx context.Context) error {
		req := kmsg.NewPtrUnregisterBrokerRequest()
		req.BrokerID = node
		resp, err := req.RequestWith(ctx, c.Kafka())
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if errors.Is(err, kerr.BrokerIDNotRegistered) {
			return nil
		}
		return err
	})
}
