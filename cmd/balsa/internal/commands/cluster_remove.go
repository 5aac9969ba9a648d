package commands

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/internal/timers"
	"balsa/protocol/client/operator"
)

type clusterRemoveCmd struct {
	planning
	Node int32 `arg:"" help:"Id of the node."`
}

// Help is shown below the flags.
func (c *clusterRemoveCmd) Help() string {
	return `Refused while the node has replicas: move them away with ` + "`balsa cluster drain`" + ` first. Stop the node's process before or
after; it joins again only if it is started again. The command succeeds when the node has lost its vote on the metadata.
If it fails before that, run it again.`
}

// removed is the result of `cluster remove`.
type removed struct {
	Node  int32  `json:"node"`
	State string `json:"state"` // planned or removed
	Alive bool   `json:"alive"`
}

// Run unregisters the node.
func (c *clusterRemoveCmd) Run(ctx context.Context, std *cli.Streams) error {
	moves := moving{planning: c.planning}
	return moves.withMover(ctx, std, func(m *mover) error {
		layout, err := m.layout(ctx)
		if err != nil {
			return err
		}
		if err := layout.Known(c.Node); err != nil && !m.votes(ctx, c.Node) {
			return cli.Failf("see `balsa cluster status`", "%w", err)
		}
		if n := layout.Held(c.Node); n > 0 {
			return cli.Failf(fmt.Sprintf("run `balsa cluster drain %d` first", c.Node),
				"node %d still has %s", c.Node, human.Plural(int64(n), "replica"))
		}
		if off := layout.MovingOff(c.Node); len(off) > 0 {
			first := operator.Partition{Topic: off[0].Topic, Number: off[0].Number}
			return cli.Failf(fmt.Sprintf("keep its data, and run `balsa cluster drain %d`, which waits", c.Node),
				"node %d has not finished moving %s", c.Node, firstOf(first, len(off)))
		}
		result := removed{Node: c.Node, State: "planned", Alive: layout.Alive[c.Node]}
		if !c.Plan {
			if err := m.unregister(ctx, c.Node); err != nil {
				return err
			}
			result.State = "removed"
		}
		if c.JSON() {
			return cli.PrintJSON(std.Out, result)
		}
		switch {
		case c.Plan:
			fmt.Fprintf(std.Out, "node %d has nothing left and would be removed\n", c.Node)
		case result.Alive:
			fmt.Fprintf(std.Out, "node %d is removed; its process still runs: stop it\n", c.Node)
		default:
			fmt.Fprintf(std.Out, "node %d is removed\n", c.Node)
		}
		return nil
	})
}

// votes says whether a node is known to vote on the metadata, as during its removal.
func (m *mover) votes(ctx context.Context, id int32) bool {
	ctx, cancel := m.limited(ctx)
	defer cancel()
	voters, _ := m.cluster.Voters(ctx)
	return slices.Contains(voters, id)
}

// unregister removes a node, and waits up to followTimeout until its vote is gone.
func (m *mover) unregister(ctx context.Context, id int32) error {
	for deadline := time.Now().Add(followTimeout); ; {
		within, cancel := m.limited(ctx)
		err := m.cluster.Unregister(within, id)
		cancel()
		switch {
		case err == nil:
			return nil
		case !kerr.IsRetriable(err) && !errors.Is(err, operator.ErrStillVotes) && !errors.Is(err, context.DeadlineExceeded):
			return fmt.Errorf("remove node %d: %w", id, err)
		case time.Now().After(deadline):
			return cli.Failf("see `balsa cluster status`, and run this command again", "remove node %d: %w", id, err)
		}
		if !timers.Sleep(ctx, followInterval) {
			return ctx.Err()
		}
	}
}
