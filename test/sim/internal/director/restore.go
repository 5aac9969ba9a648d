package director

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"balsa/server/metadata"
	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// disturbance is a span in which the cluster or its store was not healthy.
type disturbance struct{ begin, end time.Duration }

// Disturb notes that the backup may fall behind until end is called. It is safe for concurrent use.
func (d *Director) Disturb() (end func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	i := len(d.disturbances)
	d.disturbances = append(d.disturbances, disturbance{d.Env.History.Now(), math.MaxInt64})
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.disturbances[i].end = d.Env.History.Now()
	}
}

// LossNow returns what the backup promises if the cluster is lost now. An event is safe if the
// cluster was healthy for plan.BackupLag at some time after it.
func (d *Director) LossNow() check.Loss {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.Env.History.Now()
	healthyUntil := now
	for {
		i := slices.IndexFunc(d.disturbances, func(s disturbance) bool { return s.begin < healthyUntil && s.end > healthyUntil-plan.BackupLag })
		if i < 0 {
			return check.Loss{At: now, Safe: healthyUntil - plan.BackupLag, Even: healthyUntil == now}
		}
		healthyUntil = d.disturbances[i].begin
	}
}

// Afterwards runs f as an administrator after Run, or in its place. It reports an error of f as a
// violation of a kind, and returns whether there was none.
func (d *Director) Afterwards(ctx context.Context, kind check.Kind, f func(*work.Client) error) bool {
	d.Env.Begin(ctx)
	defer d.Env.Stop()
	var err error
	d.Env.Administer("admin", func(c *work.Client) { err = f(c) })
	if err != nil {
		d.Violate(kind, "%v", err)
	}
	return err == nil
}

// RestoreTopic deletes a topic, and brings it back as `balsa restore --running` does. find returns
// the topic as the backup last had it.
func (d *Director) RestoreTopic(
	c *work.Client, name string, find func() (old *metadata.Topic, point int64, err error),
) error {
	time.Sleep(plan.BackupLag)
	now := d.Env.History.Now()
	loss := check.Loss{At: now, Safe: now - plan.BackupLag, Even: true, Restored: now, Deleted: name}
	d.Cluster.Note("%s is deleted", name)
	if _, err := c.Admin().DeleteTopic(c.Ctx, name); err != nil {
		return fmt.Errorf("delete %s: %w", name, err)
	}
	time.Sleep(time.Duration(d.Env.Plan.Seed%4) * 3 * time.Second) // the backup may or may not know of it
	old, point, err := find()
	if err != nil {
		return fmt.Errorf("find %s in the backup: %w", name, err)
	}
	order := metadata.RestoreOrder{Topic: old.ID, Point: point, Partitions: int32(len(old.Partitions))}
	configs := map[string]*string{metadata.ConfigRestore: new(order.String())}
	for config, value := range old.OwnConfigs() {
		configs[config] = &value
	}
	if _, err := c.Admin().CreateTopic(c.Ctx, order.Partitions, int16(d.Env.Plan.Replicas), configs, name); err != nil {
		return fmt.Errorf("order the restore of %s: %w", name, err)
	}
	time.Sleep(time.Second) // all nodes know the new topic
	return d.CheckRestored(c, loss, slices.DeleteFunc(slices.Clone(d.Env.Plan.Work), func(w plan.Work) bool { return w.Topic != name }))
}

// CheckRestored waits until the cluster is healthy, and checks the topics of some works after their
// restore.
func (d *Director) CheckRestored(c *work.Client, loss check.Loss, works []plan.Work) error {
	if err := d.AwaitHealth(c); err != nil {
		return fmt.Errorf("after the restore: %w", err)
	}
	var report check.Report
	var err error
	for _, w := range works {
		d.Env.Administer("restored", func(c *work.Client) {
			if failed := work.New(d.Env, w).CheckRestored(c, loss, &report); failed != nil {
				err = errors.Join(err, fmt.Errorf("after the restore of %s: %w", w.Topic, failed))
			}
		})
	}
	check.Errors(d.Env.History.Events(func(e *history.Event) bool { return e.Begin >= loss.Restored }), false, &report)
	d.Add(Result{Violations: report})
	return err
}

// Add adds the violations and the counts of another result.
func (d *Director) Add(r Result) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.result.Violations = append(d.result.Violations, r.Violations...)
	for what, n := range r.Covered {
		if d.result.Covered == nil {
			d.result.Covered = map[string]int{}
		}
		d.result.Covered[what] += n
	}
}
