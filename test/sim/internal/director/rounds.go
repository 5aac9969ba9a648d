package director

import (
	"context"
	"fmt"
	"slices"
	"time"

	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// The clients of a plan with rounds must make progress within these times after a fault.
const (
	progressLimit          = time.Minute
	progressAfterDiskLimit = 20 * time.Second
)

// takeRounds begins each round when the clients make progress and the cluster is healthy.
func (d *Director) takeRounds(c *work.Client) error {
	defer d.Env.EndLoad()
	if _, err := d.awaitProgress(c.Ctx, 0, progressLimit); err != nil {
		return err
	}
	for steps := d.Env.Plan.Steps; len(steps) > 0; {
		n := slices.IndexFunc(steps, func(s plan.Step) bool { return s.Round != steps[0].Round })
		if n < 0 {
			n = len(steps)
		}
		d.Cluster.Note("round %d begins", steps[0].Round)
		d.takeAll(steps[:n])()
		limit := progressLimit
		if steps[0].Kind == plan.SlowDisk || steps[0].Kind == plan.FailDisk {
			limit = progressAfterDiskLimit
		}
		_, err := d.awaitProgress(c.Ctx, d.Env.History.Now(), limit)
		if err == nil {
			err = d.AwaitHealth(c)
		}
		if err != nil {
			return fmt.Errorf("after round %d: %w", steps[0].Round, err)
		}
		steps = steps[n:]
	}
	return nil
}

// measureOutage waits until the clients make progress after the start of a fault, and notes how long that took.
func (d *Director) measureOutage(s plan.Step, began time.Duration) {
	resumed, err := d.awaitProgress(d.ctx, began, progressLimit)
	if err != nil {
		d.Violate(check.Stuck, "%v: %v", s, err)
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.result.Outages = append(d.result.Outages, Outage{s.Kind, resumed - began})
}

// awaitProgress returns when the first work has made progress with operations that began after a time: each
// partition of a stream has stored a record, a pipeline has committed, or a queue's worker has accepted a message.
func (d *Director) awaitProgress(ctx context.Context, since, limit time.Duration) (at time.Duration, _ error) {
	w := d.Env.Plan.Work[0]
	topic, op, parts := w.Topic, history.Accept, 1
	switch w.Kind {
	case plan.Stream:
		op, parts = history.Send, w.Partitions
	case plan.Pipeline:
		topic, op = plan.CopyOf(w.Topic), history.Commit
	}
	for end := time.Now().Add(limit); ; time.Sleep(50 * time.Millisecond) {
		first := map[int]time.Duration{}
		for _, e := range d.Env.History.Events(func(e *history.Event) bool {
			return e.Begin > since && e.Op == op && e.Outcome == history.OK && e.Topic == topic
		}) {
			if part := int(e.Partition) % parts; first[part] == 0 || e.End < first[part] {
				first[part] = e.End
			}
		}
		if len(first) == parts {
			for _, resumed := range first {
				at = max(at, resumed)
			}
			return at, nil
		}
		if ctx.Err() != nil || time.Now().After(end) {
			return 0, fmt.Errorf("%d of %d parts of %s have had no %s for %v",
				parts-len(first), parts, topic, op, limit)
		}
	}
}

// roleOf returns the node that a target names by its role in the cluster, or 0 if there is no answer.
func (d *Director) roleOf(s plan.Step) (node int32) {
	d.Env.Administer("admin", func(c *work.Client) {
		_ = c.Await("find "+string(s.Target), func(ctx context.Context) error {
			switch s.Target {
			case plan.GroupCoordinator:
				found := c.Admin().FindGroupCoordinators(ctx, s.Topic)
				node = found[s.Topic].NodeID
				return found.Error()
			case plan.TransactionCoordinator:
				id := work.TransactionalID(s.Topic, fmt.Sprint(s.Role, 1+s.Seed/4%2))
				found := c.Admin().FindTxnCoordinators(ctx, id)
				node = found[id].NodeID
				return found.Error()
			}
			metadata, err := c.Admin().BrokerMetadata(ctx)
			node = metadata.Controller
			return err
		})
	})
	return max(node, 0)
}
