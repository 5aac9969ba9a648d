package director

import (
	"context"
	"fmt"
	"slices"
	"time"

	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// afterHealing is how long a node is still questioned when its fault has ended. It hears the others
// again before it has caught up with them.
const afterHealing = time.Second

// inquire questions the node that a fault keeps from the others, see work.Client.Inquire. It returns
// a little after the fault has ended.
func (d *Director) inquire(s plan.Step, hit []int32) {
	separates := slices.Contains([]plan.StepKind{plan.Isolate, plan.CutIn, plan.CutOut, plan.CutLink, plan.Pause}, s.Kind)
	nodes := d.Cluster.Nodes()
	i := slices.IndexFunc(nodes, func(n work.Node) bool { return slices.Equal(hit, []int32{n.ID}) })
	if !separates || i < 0 || s.For < 2*time.Second {
		return
	}
	d.Env.Administer(history.Operator, func(c *work.Client) {
		ctx, cancel := context.WithTimeout(c.Ctx, s.For+afterHealing)
		defer cancel()
		c.Inquire(ctx, nodes[i], fmt.Sprint("inquiry-", s.Seed))
	})
	d.Cover("inquiry at", string(s.Kind))
}
