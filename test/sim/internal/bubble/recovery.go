package bubble

import (
	"context"
	"fmt"
	"slices"
	"time"

	"balsa/log/vfs"
	"balsa/protocol/rules/recoveryplan"
	"balsa/server"
	"balsa/server/platform"
	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/work"
)

// survivorLag is how far a replica is behind at most in a plan with a recovery.
const survivorLag = 4 * time.Second

// recoverImages starts the images of all nodes but two, and recovers that cluster. The lost machines then
// return for a moment, and are replaced. The data is checked as that of a restore.
func (w *World) recoverImages(ctx context.Context, c *images) {
	defer func() { w.Add(c.Result()) }()
	all := c.members
	first := int(w.plan.Seed) % len(all)
	lost := []*node{all[first], all[(first+1)%len(all)]}
	c.members = slices.DeleteFunc(slices.Clone(all), func(n *node) bool { return slices.Contains(lost, n) })
	loss := check.Loss{At: c.taken, Safe: c.taken - survivorLag, Restored: w.Env.History.Now()}
	c.begin(w)
	recovered := c.Afterwards(ctx, check.NoRestore, func(client *work.Client) error {
		done, err := c.recover(client, lost)
		if err != nil {
			return err
		}
		for _, n := range lost {
			if err := c.replaceLost(n, done.HasWork()); err != nil {
				return err
			}
		}
		c.mu.Lock()
		c.members = all
		c.mu.Unlock()
		loss.Untouched = func(topic string, partition int32) bool {
			return !slices.ContainsFunc(done.Partitions, func(p recoveryplan.Partition) bool {
				return p.Topic == topic && p.Partition == partition
			})
		}
		return c.CheckRestored(client, loss, c.plan.Work)
	})
	if recovered {
		c.inspect()
	}
}

// recover runs `balsa cluster recover --execute`. Its first attempts are cut short in some runs.
func (c *images) recover(client *work.Client, lost []*node) (planned recoveryplan.Plan, err error) {
	at, on := c.memberNodes()[0], platform.Platform{FS: vfs.NewMem(), Dial: client.Dial()}
	q := recoveryplan.Request{Lost: []int32{lost[0].id, lost[1].id}}
	ask := func(ctx context.Context) (recoveryplan.Plan, error) {
		return server.RecoverOn(ctx, on, at.config(""), peerAddress(at.id), q)
	}
	err = client.Await("plan the recovery", func(ctx context.Context) (err error) {
		planned, err = ask(ctx)
		return err
	})
	if q.Execute = true; err != nil {
		return planned, err
	}
	if c.plan.Seed%2 == 0 {
		interrupted, cancel := context.WithTimeout(client.Ctx, time.Duration(c.plan.Seed%400)*c.plan.Settings.Fsync)
		_, _ = ask(interrupted)
		cancel()
		at.end(at.process(), !c.plan.Settings.LazyFlush)
		at.start()
	}
	return planned, client.Await("recover", func(context.Context) error {
		done, err := ask(client.Ctx)
		if c.Note("the recovery has ended with %v: %+v", err, done); err != nil {
			return err
		}
		for what, did := range map[string]bool{
			"run": true, "metadata": done.MetadataFrom != nil,
			"ended a transaction": done.Transactions > 0, "moved an offset": done.Offsets > 0,
		} {
			if did {
				c.Cover("recovery", what)
			}
		}
		return nil
	})
}

// recoverRefused runs `balsa cluster recover --execute` at a node that waits on an older directory, while the
// clients go on. The others have all the data, so the command must revive no group.
func (w *World) recoverRefused(n *node) {
	w.Env.Administer(history.Operator, func(client *work.Client) {
		on := platform.Platform{FS: vfs.NewMem(), Dial: client.Dial()}
		q := recoveryplan.Request{Execute: true}
		err := client.Await("let the older directory join", func(context.Context) error {
			done, err := server.RecoverOn(client.Ctx, on, n.config(""), peerAddress(n.id), q)
			if w.Note("the recovery has ended with %v: %+v", err, done); err == nil && done.HasWork() {
				w.Violate(check.Lost, "a recovery has revived groups that had a majority: %+v", done)
			}
			return err
		})
		if w.Cover("recovery", "of an older directory"); err != nil {
			w.Violate(check.Stuck, "%v", err)
		}
	})
}

// replaceLost starts a lost node with an empty disk. If it was shut out, its old machine must first refuse to serve.
func (c *images) replaceLost(n *node, shutOut bool) error {
	if shutOut {
		c.keepOldMachine(n)
		old := n.replaced.Load()
		old.start()
		in := old.process()
		stays := eventually(in.refused.Load) && !old.serving.Load().ready()
		if old.end(in, false); !stays {
			return fmt.Errorf("the lost node %d does not stay out", n.id)
		}
	}
	n.disk.Wipe()
	n.joins.Store(true)
	n.harm.lostData.Store(true)
	n.start()
	return nil
}
