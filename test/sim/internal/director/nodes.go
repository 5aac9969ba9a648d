package director

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"balsa/protocol/client/operator"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// mostNodes is the largest size of a cluster.
const mostNodes = 5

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
	if s.Kind == plan.RemoveNode && int(nodes[1]) > d.Env.Plan.Nodes {
		nodes = nodes[1:] // clients and new nodes need one of the addresses that they were given
	}
	node := nodes[random.IntN(len(nodes))]
	if s.Target == plan.Controller {
		node = cmp.Or(d.roleOf(s), node)
	}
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
		if awaited, err := cluster.AwaitedVoters(ctx, layout); err != nil || len(awaited) > 0 {
			return errors.Join(err, fmt.Errorf("nodes without their votes: %v", awaited))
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
	var moves []operator.Move
	others := slices.DeleteFunc(d.nodeIDs(), func(id int32) bool { return id == node })
	for _, p := range layout.Partitions {
		if len(p.Replicas) > len(others) && slices.Contains(p.Replicas, node) {
			to := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return id == node })
			moves = append(moves, operator.Move{Topic: p.Topic, Number: p.Number, To: to})
		}
	}
	operator.ApplyMoves(layout.Partitions, moves)
	more, err := layout.PlanDrain(node)
	if err != nil {
		return err
	}
	return cluster.Move(ctx, append(moves, more...))
}

func (d *Director) removeNode(c *work.Client, node int32) error {
	cluster := work.OperatorOf(c.Kafka())
	drained := func(ctx context.Context) error {
		if err := d.drain(ctx, c, node); err != nil {
			return err
		}
		moves, err := cluster.Moves(ctx)
		if err == nil && len(moves) > 0 {
			err = fmt.Errorf("these partitions still move: %v", moves.Partitions())
		}
		return err
	}
	if err := c.Await("drain", drained); err != nil {
		return err
	}
	d.leaving.Store(true)
	defer d.leaving.Store(false)
	if d.lostDisk.Load() {
		if err := d.AwaitHealth(c); err != nil {
			return err
		}
	}
	// A node that starts again after its removal joins anew, so it is stopped first.
	d.Cluster.RemoveNode(node)
	err := c.Await("unregister", func(ctx context.Context) error { return cluster.Unregister(ctx, node) })
	// Another operator may have put the node back into a partition while it was drained.
	return errors.Join(err, c.Await("drain again", drained))
}
