package bubble

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"balsa/internal/timers"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server"
	"balsa/server/archive/backup"
	"balsa/server/metadata"
	"balsa/server/platform"
	"balsa/server/platform/store"
	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/bucket"
	"balsa/test/sim/internal/director"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

const (
	// askInterval is the time between two questions to a node.
	askInterval = 700 * time.Millisecond
	// A run restores to the times of this many reports, and of as many after an accident.
	checkedReports = 3
)

// report is a node's report of the backup, with the store as it was then.
type report struct {
	check.Vouch
	image *metadata.Image
	store storeState
}

// storeState is a copy of the store.
type storeState struct {
	bucket *bucket.Bucket
	at     time.Duration
	losses []time.Duration // the times at which it has lost objects
}

// reports are a random sample of the reports of a cluster.
type reports struct {
	kept   []*report
	seen   int           // since the last call of turn
	newest time.Duration // the latest time that was called good
}

// slot returns the index at which to keep another report, or -1. The first report since the last turn
// always stays, because the nodes may not know yet what the store has lost. The others have the same chance.
func (r *reports) slot() int {
	if r.seen++; r.seen <= checkedReports {
		r.kept = append(r.kept, nil)
		return len(r.kept) - 1
	}
	if i := rand.IntN(r.seen - 1); i < checkedReports-1 {
		return len(r.kept) - 1 - i
	}
	return -1
}

// turn keeps the present sample, and begins another.
func (r *reports) turn() { r.seen, r.newest = 0, 0 }

func (a *archive) storeNow() (s storeState) {
	a.whileStill(func() {
		var err error
		s.bucket, err = a.bucket.Copy(context.Background())
		a.must(err)
		s.at = a.Env.History.Now()
		for _, age := range a.bucket.LossAges() {
			s.losses = append(s.losses, s.at-age)
		}
	})
	return s
}

// listen asks the nodes for their reports in turn, until stop is called. None may call itself a
// copy.
func (a *archive) listen(ctx context.Context) (stop func()) {
	env, done := &work.Env{Plan: a.plan, History: a.Env.History, Cluster: a.World}, make(chan struct{})
	env.Begin(ctx)
	go func() {
		defer close(done)
		env.Administer("monitor", func(c *work.Client) {
			for turn := 0; timers.Sleep(c.Ctx, askInterval); turn++ {
				nodes := a.memberNodes()
				a.ask(c, nodes[turn%len(nodes)].id)
			}
		})
	}()
	return func() {
		env.Stop()
		<-done
	}
}

func (a *archive) ask(c *work.Client, node int32) {
	v := check.Vouch{Node: node, Asked: c.History.Now(), Skew: a.plan.Skew(), Abandoned: a.abandoned}
	answer, err := c.AskArchive(node)
	if answer.Copy != "" {
		a.Violate(check.FalseCopy, "node %d calls itself a copy: %s", node, answer.Copy)
	}
	a.writeLine("monitor", fmt.Sprintf("DEBUG node %d says %+v, %v\n", node, answer, err))
	newest := a.newest()
	if err != nil || answer.Good.IsZero() || newest == nil {
		return
	}
	v.Good = c.History.Now() + time.Until(answer.Good)
	a.sampling.Lock()
	defer a.sampling.Unlock()
	// The first report of a time promises the most, because the store has the least then.
	if v.Good == a.reports.newest || v.Good < a.reports.newest && rand.IntN(4) > 0 {
		return
	}
	a.reports.newest = max(a.reports.newest, v.Good)
	if i := a.reports.slot(); i >= 0 {
		a.reports.kept[i] = &report{v, newest.Image(), a.storeNow()}
	}
}

// sampleAnew makes sure that some of the following reports are checked.
func (a *archive) sampleAnew() {
	a.sampling.Lock()
	defer a.sampling.Unlock()
	a.reports.turn()
}

// awaitVouch waits until a node calls the backup good up to the present. After a clock was ahead, no
// point is confirmed for twice that time (docs/archive.md).
func (a *archive) awaitVouch(c *work.Client) error {
	now := c.History.Now()
	vouched := func() bool { a.sampling.Lock(); defer a.sampling.Unlock(); return a.reports.newest > now }
	if eventuallyWithin(max(work.Timeout, 2*a.plan.Skew()+time.Minute), vouched) {
		return nil
	}
	return fmt.Errorf("no node calls the backup good up to %v", now)
}

// checkReports restores to the time of each report that was kept: from the store as it was at the
// report, or for one in three from a later one. It returns false after a violation.
func (a *archive) checkReports(ctx context.Context, later storeState) bool {
	for i, r := range a.reports.kept {
		from, goal := r.store, plan.RestoredVouched
		if (i+int(a.plan.Seed%3))%3 == 0 && a.retains(r, later) {
			from, goal = later, plan.RestoredEarlier
		}
		if !a.checkReport(ctx, r, from, goal) {
			return false
		}
	}
	return true
}

// retains reports whether the time of a report is within the retention of a later store.
func (a *archive) retains(r *report, later storeState) bool {
	return later.at-r.Good+2*r.Skew < a.plan.Archive.BackupRetention
}

func (a *archive) checkReport(ctx context.Context, r *report, from storeState, goal plan.Goal) bool {
	events := a.Env.History.Events(isStored)
	for i, e := range events {
		if e.Op == history.Read { // its record was copied at some time before
			events[i] = new(*e)
			events[i].Op, events[i].Begin = history.Send, 0
		}
	}
	if len(r.Due(events)) == 0 {
		return true
	}
	n, p, err := a.restoreTo(ctx, r, from.bucket)
	a.Note("a restore to %v from the store of %v, for the report of node %d at %v: %v",
		r.Good, from.at, r.Node, r.Asked, err)
	if err != nil {
		namesLoss := errors.Is(err, backup.ErrIncomplete) || errors.Is(err, backup.ErrNoBackup) || store.IsLoss(err)
		if namesLoss && r.MayRefuse(from.losses, plan.DetectionTime) {
			a.Cover("archive", "restore that names a loss")
			return true
		}
		a.ViolateAt(check.Unvouched, &history.Event{End: r.Asked}, "node %d called the backup good up to %v, "+
			"but a restore to that time from the store of %v fails: %v", r.Node, r.Good, from.at, err)
		return false
	}
	var found check.Report
	var topics []string
	for _, e := range events {
		topics = append(topics, e.Topic)
	}
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		sends := slices.DeleteFunc(slices.Clone(events), func(e *history.Event) bool { return e.Topic != topic })
		r.Check(sends, n.partitions(p.Image.Topic(topic)), a.plan.KeepsAll(topic), &found)
	}
	a.Cover("archive", string(goal))
	a.Add(director.Result{Violations: found})
	return len(found) == 0
}

// restoreTo restores to the time of a report. The new cluster has one node and no archive, so all
// records go to one disk.
func (a *archive) restoreTo(ctx context.Context, r *report, from *bucket.Bucket) (*node, *backup.Plan, error) {
	single := &plan.Plan{Nodes: 1, Replicas: 1, Settings: a.plan.Settings}
	name := fmt.Sprint(a.name, "-check", a.processes.Add(1))
	n := newWorld(&work.Env{Plan: single, History: a.Env.History}, a.dir, a.out, name).node(1)
	mount, err := n.disk.Mount(func(vfs.Op) {})
	a.must(err)
	at := time.Now().Add(r.Good - a.Env.History.Now())
	on := platform.Platform{FS: mount}
	q := &backup.Request{Source: a.open(from, 0), At: at.UnixMilli(), DropExpired: true}
	p, _, err := server.RestoreOn(ctx, on, n.config(mount.Dir), q)
	// The report promises nothing about a topic that was deleted before it.
	matters := func(loss error) bool {
		_, rest, ok := strings.Cut(loss.Error(), "scratch-")
		number, _, _ := strings.Cut(rest, "-")
		return !ok || r.image.Topic("scratch-"+number) != nil
	}
	if errors.Is(err, backup.ErrIncomplete) && p != nil && !slices.ContainsFunc(p.Losses, matters) {
		q.Partial = true
		p, _, err = server.RestoreOn(ctx, on, n.config(mount.Dir), q)
		if err == nil && slices.ContainsFunc(p.Losses, matters) {
			err = p.Incomplete()
		}
	}
	return n, p, err
}

// partitions reads the files of a topic, which may be nil.
func (n *node) partitions(t *metadata.Topic) map[int32]check.Partition {
	all := map[int32]check.Partition{}
	for number := int32(0); t != nil && int(number) < len(t.Partitions); number++ {
		id, p := raft.GroupID{Topic: t.ID, Partition: number}, check.Partition{IDs: map[string]bool{}}
		p.End = slices.Max(append(n.segmentBases(id), 0))
		for _, file := range n.segmentFiles(id) {
			content, _ := n.disk.Files().ReadFile(file)
			for id := range history.IDsIn(content) {
				p.IDs[id] = true
			}
			for h := range headers(content) {
				p.End = max(p.End, int64(h.NextOffset()))
			}
		}
		all[number] = p
	}
	return all
}
