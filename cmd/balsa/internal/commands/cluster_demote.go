package commands

import (
	"context"
	"math"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/timers"
)

type clusterDemoteCmd struct {
	connect.Connection
	Node int32 `arg:"" help:"Id of the node."`
	Undo bool  `help:"Let the node lead again."`
}

// Help is shown below the flags.
func (c *clusterDemoteCmd) Help() string {
	return `The node hands over its partitions, groups and the role of controller. It keeps its replicas, and hands
over any election that it wins. That lasts through restarts, until --undo.
The command fails if no leadership has moved for --timeout.`
}

// Run demotes the node, and waits until it has handed over.
func (c *clusterDemoteCmd) Run(ctx context.Context, std *cli.Streams) error {
	moves := moving{planning: planning{Connection: c.Connection}}
	return moves.withMover(ctx, std, func(m *mover) error {
		layout, err := m.layout(ctx)
		if err != nil {
			return err
		}
		if err := layout.Known(c.Node); err != nil {
			return cli.Failf("see `balsa cluster status`", "%w", err)
		}
		if len(layout.Brokers) == 1 && !c.Undo {
			return cli.Failf("", "the cluster has no other node that could lead")
		}
		within, cancel := m.limited(ctx)
		defer cancel()
		if err := m.cluster.Demote(within, c.Node, !c.Undo); err != nil {
			return err
		}
		if c.Undo {
			m.say("node %d may lead again", c.Node)
			return nil
		}
		m.say("node %d is demoted until `balsa cluster demote %d --undo`", c.Node, c.Node)
		return m.awaitHandOver(ctx, c.Node)
	})
}

// awaitHandOver waits until a node leads only partitions without other replicas.
func (m *mover) awaitHandOver(ctx context.Context, node int32) error {
	const hint = "it needs a healthy node that is in sync and not demoted: see `balsa cluster status`"
	fewest, moved := math.MaxInt, time.Now()
	for timers.Sleep(ctx, followInterval) {
		within, cancel := m.limited(ctx)
		d, err := m.cluster.Duties(within, node)
		cancel()
		switch {
		case err != nil:
		case len(d.Movable) > 0:
			err = cli.Failf(hint, "node %d still leads %s", node, firstOf(d.Movable[0], len(d.Movable)))
			if len(d.Movable) < fewest {
				fewest, moved = len(d.Movable), time.Now()
			}
		case d.Controller:
			err = cli.Failf(hint, "node %d is still the controller", node)
		case len(d.Only) > 0:
			cli.Warnf(m.std, "node %d has the only replica of %s, which it still leads",
				node, firstOf(d.Only[0], len(d.Only)))
			return nil
		default:
			m.say("node %d leads nothing", node)
			return nil
		}
		if time.Since(moved) > m.Timeout {
			return err
		}
	}
	return ctx.Err()
}
