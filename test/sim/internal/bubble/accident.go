package bubble

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"balsa/server/archive/backup"
	"balsa/server/archive/lease"
	"balsa/test/internal/check"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// witnessPace is the time between two records of plan.WitnessTopic.
const witnessPace = 400 * time.Millisecond

// haveAccident carries out the plan's accident in a cluster that has healed, up to a rollback. It
// reports whether the cluster is healthy afterwards.
func (w *World) haveAccident(ctx context.Context, takeImages func() *images) bool {
	accident := w.plan.Archive.Accident
	return w.Afterwards(ctx, check.Stuck, func(c *work.Client) error {
		if err := w.runAccident(ctx, c, takeImages); err != nil {
			return fmt.Errorf("%s: %w", accident.Kind, err)
		}
		if err := errors.Join(c.AwaitArchive(), w.AwaitHealth(c)); err != nil || !w.plan.HasBackup() {
			return err
		}
		return w.archive.awaitVouch(c)
	}) && len(w.Result().Violations) == 0
}

func (w *World) runAccident(ctx context.Context, c *work.Client, takeImages func() *images) error {
	accident := w.plan.Archive.Accident
	if accident.Kind == "" {
		return nil
	}
	if err := errors.Join(c.AwaitArchive(), c.CreateWitness()); err != nil {
		return err
	}
	if err := c.Witness(work.WitnessPartitions, 5*time.Second, witnessPace); err != nil {
		return err
	}
	if accident.Kind == plan.Loss {
		return w.archive.outliveLoss(c, accident.Lost)
	}
	w.archive.sampleAnew()
	copies, err := w.outgrow(c, takeImages)
	if err == nil && accident.Kind == plan.Clone {
		err = w.runClone(ctx, c, copies)
	}
	return err
}

// outliveLoss lets the store lose objects, and writes on until the nodes must know of that. One
// partition stays quiet, so no later entry shows its hole.
func (a *archive) outliveLoss(c *work.Client, lost plan.Objects) error {
	if err := c.Witness(work.WitnessPartitions, 5*time.Second, witnessPace); err != nil {
		return err
	}
	mend := a.lose(lost, a.plan.Seed)
	a.sampleAnew()
	err := c.Witness(1, plan.DetectionTime/3, 5*witnessPace)
	if lost != plan.OldSegment {
		mend()
	}
	err = errors.Join(err, c.Witness(1, plan.DetectionTime*2/3, 20*witnessPace))
	a.sampleAnew()
	if lost == plan.OldSegment {
		err = errors.Join(err, c.Witness(1, plan.BackupLag, 5*witnessPace))
		mend()
		a.sampleAnew()
	}
	a.Cover("archive", string(plan.LostLater))
	return err
}

// lose makes the store lose objects. mend does what only an operator can: it puts back cluster.json
// or an evicted segment, and reports whether anything was lost.
func (a *archive) lose(what plan.Objects, seed uint64) (mend healer) {
	names := a.choose(what, rand.New(rand.NewPCG(seed, 2))) //nolint:gosec // must be repeatable
	a.Note("the store loses %s: %v", what, names)
	putBack := a.bucket.Lose(names...)
	if len(names) > 0 {
		a.Cover("loss", string(what))
	}
	if what == plan.Claim || what == plan.OldSegment {
		return then(len(names) > 0, putBack)
	}
	return then(len(names) > 0)
}

func (a *archive) choose(what plan.Objects, random *rand.Rand) []string {
	under := func(folder string) []string {
		return slices.DeleteFunc(a.bucket.Names(), func(name string) bool { return !strings.HasPrefix(name, folder) })
	}
	oneOf := func(names []string) []string {
		if len(names) == 0 {
			return nil
		}
		return names[random.IntN(len(names)):][:1]
	}
	all := under(backup.Root + "/")
	// lastSeconds returns the objects of rounds by their age.
	lastSeconds := func(least, most int64) []string {
		return slices.DeleteFunc(all, func(name string) bool {
			stamp, _, _ := strings.Cut(path.Base(name), "-")
			ms, _ := strconv.ParseInt(stamp, 10, 64)
			age := time.Now().UnixMilli() - ms
			return age < least*1000 || age > most*1000
		})
	}
	switch what {
	case plan.OneObject:
		return oneOf(all)
	case plan.NewestObject:
		return oneOf(lastSeconds(-3, 6))
	case plan.Stretch:
		least := 3*random.Int64N(4) - 3
		return lastSeconds(least, max(least, 0)+4+random.Int64N(8))
	case plan.WholeBackup:
		return all
	case plan.Lease:
		return oneOf(under("leases/node-"))
	case plan.Claim:
		return []string{lease.ClaimName}
	}
	return oneOf(a.evicted(plan.WitnessTopic))
}

// evicted returns the objects of a topic's segments that have left the disks.
func (a *archive) evicted(topic string) (names []string) {
	for _, l := range a.leaders() {
		if l.View != nil && l.ID.Topic == a.topic(topic).ID {
			c := l.View().Catalog
			for _, s := range c.Below(c.LocalStart) {
				names = append(names, l.Folder().Path(s.Object))
			}
		}
	}
	return slices.Sorted(slices.Values(names))
}
