package commands

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/internal/timers"
	"balsa/protocol/client/operator"
	"balsa/protocol/kafkaerr"
)

type clusterAddCmd struct {
	moving
	Nodes []int32       `arg:"" name:"node" help:"Ids of the nodes."`
	Wait  time.Duration `default:"1m" help:"How long to wait until the nodes have joined."`
}

// Help is shown below the flags.
func (c *clusterAddCmd) Help() string {
	return `Start the new nodes first, each with ` + "`balsa server --node-id N --join HOST:PEERPORT,...`" + `, which lets them join the cluster. This
command waits for them and then moves partitions to them until all nodes have even shares. Topics and queues
whose replication factor nobody has chosen grow to the default. A node that was drained gets its share again.`
}

// Run waits for the nodes, ends their cordon and spreads the replicas evenly.
func (c *clusterAddCmd) Run(ctx context.Context, std *cli.Streams) error {
	return c.withMover(ctx, std, func(m *mover) error {
		layout, err := m.awaitNodes(ctx, c.Nodes, c.Wait)
		if err != nil {
			return err
		}
		if !c.Plan {
			if err := m.awaitVotes(ctx, layout, c.Wait); err != nil {
				return err
			}
		}
		for _, id := range c.Nodes {
			b := layout.Broker(id)
			if b.Closed && !c.Plan {
				if err := m.cordon(ctx, id, false); err != nil {
					return err
				}
			}
			b.Closed = false
		}
		moves, err := layout.PlanGrowth()
		if err != nil {
			return cli.Failf("", "%w", err)
		}
		return m.move(ctx, layout, moves)
	})
}

// awaitNodes waits until all nodes have joined and serve.
func (m *mover) awaitNodes(ctx context.Context, ids []int32, timeout time.Duration) (*operator.Layout, error) {
	deadline := time.Now().Add(timeout)
	for said := false; ; said = true {
		layout, err := m.layout(ctx)
		if err != nil {
			return nil, err
		}
		missing := slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return layout.Alive[id] })
		if len(missing) == 0 {
			return layout, nil
		}
		why, hint := "has not joined", "start it with `balsa server --join`, see `balsa cluster status`"
		if hindrance, known := layout.Hindrance[missing[0]]; known {
			missing, why, hint = missing[:1], hindrance, "`balsa doctor` has the remedy"
		}
		if time.Now().After(deadline) {
			return nil, cli.Failf(hint, "node %s %s", cli.NodeList(missing), why)
		}
		if !said {
			m.say("waiting for node %s, which %s: %s", cli.NodeList(missing), why, hint)
		}
		if !timers.Sleep(ctx, followInterval) {
			return nil, ctx.Err()
		}
	}
}

// awaitVotes waits until the nodes have the votes on the metadata that are due to them. Before that
// the cluster survives no more failures than without these nodes.
func (m *mover) awaitVotes(ctx context.Context, layout *operator.Layout, timeout time.Duration) error {
	for deadline := time.Now().Add(timeout); ; {
		within, cancel := m.limited(ctx)
		awaited, err := m.cluster.AwaitedVoters(within, layout)
		cancel()
		if len(awaited) > 0 {
			err = cli.Failf("see `balsa cluster status`",
				"node %s has no vote on the metadata yet", cli.NodeList(awaited))
		}
		if err == nil || time.Now().After(deadline) {
			return err
		}
		if !timers.Sleep(ctx, followInterval) {
			return ctx.Err()
		}
	}
}

// even spreads all replicas evenly over the nodes.
func (m *mover) even(ctx context.Context, layout *operator.Layout) error {
	moves, err := operator.PlanBalance(layout.Brokers, layout.Partitions)
	if err != nil {
		return cli.Failf("", "%w", err)
	}
	return m.move(ctx, layout, moves)
}

type clusterRebalanceCmd struct {
	moving
	LeadersOnly bool `help:"Move no data: only make the preferred leaders lead again."`
}

// Help is shown below the flags.
func (c *clusterRebalanceCmd) Help() string {
	return `Moves as few replicas as it takes until the nodes differ by at most one replica and one leader, over all topics and
within each, where racks allow it. Nodes that are cordoned (drained) or down get nothing.`
}

// Run spreads the replicas, or only the leaders, evenly.
func (c *clusterRebalanceCmd) Run(ctx context.Context, std *cli.Streams) error {
	return c.withMover(ctx, std, func(m *mover) error {
		if c.LeadersOnly {
			return m.electAll(ctx)
		}
		layout, err := m.layout(ctx)
		if err != nil {
			return err
		}
		return m.even(ctx, layout)
	})
}

// electAll elects the preferred leaders of all partitions.
func (m *mover) electAll(ctx context.Context) error {
	if m.Plan {
		return cli.Usagef("leave one of them out", "--plan and --leaders-only do not go together")
	}
	layout, err := m.layout(ctx)
	if err != nil {
		return err
	}
	wanted, failed := electable(layout)
	results, err := m.elect(ctx, wanted)
	if err != nil {
		return fmt.Errorf("elect preferred leaders: %w", err)
	}
	m.report = moveReport{State: "done", Moves: []plannedMove{}}
	for topic, partitions := range results {
		for number, r := range partitions {
			switch {
			case r.Err == nil:
				m.report.Leaders++
			case !errors.Is(r.Err, kerr.ElectionNotNeeded):
				failed = errors.Join(failed,
					fmt.Errorf("%s-%d: %w", topic, number, kafkaerr.Explained(r.Err, r.ErrMessage)))
			}
		}
	}
	if failed != nil {
		return failed
	}
	m.say("%s elected", human.Plural(int64(m.report.Leaders), "leader"))
	return m.print()
}

// electable returns the partitions whose preferred leaders may lead. The error names the other leaders.
func electable(layout *operator.Layout) (wanted kadm.TopicsSet, err error) {
	wanted = kadm.TopicsSet{}
	hindered := map[int32]int64{}
	for _, p := range layout.Partitions {
		if preferred := p.Replicas[0]; layout.Hindrance[preferred] != "" {
			hindered[preferred]++
		} else {
			wanted.Add(p.Topic, p.Number)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(hindered)) {
		err = errors.Join(err, cli.Failf("see `balsa cluster status`", "node %d %s, so it cannot lead its %s",
			id, layout.Hindrance[id], human.Plural(hindered[id], "partition")))
	}
	return wanted, err
}

type clusterDrainCmd struct {
	moving
	Nodes []int32 `arg:"" name:"node" help:"Ids of the nodes."`
}

// Help is shown below the flags.
func (c *clusterDrainCmd) Help() string {
	return `Cordons the nodes, so that they get nothing new, and moves everything they have to the others, while clients go on. Also
works for nodes that are down, as long as their partitions have a majority without them. ` + "`balsa cluster add`" + ` undoes it.`
}

// Run plans first: a drain that cannot be finished does not begin.
func (c *clusterDrainCmd) Run(ctx context.Context, std *cli.Streams) error {
	return c.withMover(ctx, std, func(m *mover) error {
		layout, err := m.layout(ctx)
		if err != nil {
			return err
		}
		if err := layout.Known(c.Nodes...); err != nil {
			return cli.Failf("see `balsa cluster status`", "%w", err)
		}
		moves, err := layout.PlanDrain(c.Nodes...)
		if err != nil {
			for _, id := range slices.Sorted(maps.Keys(layout.Hindrance)) {
				if why := layout.Hindrance[id]; why != "" && !layout.Alive[id] && !slices.Contains(c.Nodes, id) {
					err = fmt.Errorf("%w; node %d %s", err, id, why)
				}
			}
			return cli.Failf("start or add a node first, or lower the topic's replication factor with "+
				"`balsa topic reassign`; `balsa cluster demote` moves only the leaderships", "%w", err)
		}
		if !c.Plan {
			for _, id := range c.Nodes {
				if err := m.cordon(ctx, id, true); err != nil {
					return err
				}
			}
		}
		return m.move(ctx, layout, moves)
	})
}

// cordon keeps new replicas from a node, or allows them again.
func (m *mover) cordon(ctx context.Context, id int32, closed bool) error {
	ctx, cancel := m.limited(ctx)
	defer cancel()
	err := m.cluster.Cordon(ctx, id, closed)
	if err == nil && closed {
		m.say("node %d is cordoned: it gets nothing new", id)
	}
	return err
}
