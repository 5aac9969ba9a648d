package director

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"balsa/test/internal/check"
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

// stay connects clients to a node whose disk is about to hang, see work.Client.Stay. wait returns when
// they have left it.
func (d *Director) stay(s plan.Step, hit []int32) (wait func()) {
	nodes := d.Cluster.Nodes()
	i := slices.IndexFunc(nodes, func(n work.Node) bool { return slices.Equal(hit, []int32{n.ID}) })
	if s.Kind != plan.HangDisk || i < 0 {
		return func() {}
	}
	var clients sync.WaitGroup
	connected := make(chan struct{})
	clients.Go(func() {
		d.Env.Administer(history.Operator, func(c *work.Client) {
			await, err := c.Stay(nodes[i], fmt.Sprint("stay-", s.Seed))
			if close(connected); err == nil {
				err = await()
			}
			if err != nil {
				d.Violate(check.Stuck, "a disk hangs: %v", err)
			}
		})
	})
	<-connected
	return clients.Wait
}
