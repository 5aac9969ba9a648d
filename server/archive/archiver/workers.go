package archiver

import (
	"context"
	"errors"
	"sync"
	"time"

	"balsa/log"
	"balsa/raft"
	"balsa/server/archive/backup"
	"balsa/server/archive/health"
	"balsa/server/archive/lease"
	"balsa/server/archive/tier"
	"balsa/server/metadata"
)

// workers are the parts that write to the store. They live as long as the node has its lease.
type workers struct {
	Cluster
	claim     lease.Claim
	tier      *tier.Tier
	inventory *tier.InventoryWriter
	backup    *backup.Writer   // nil without the setting backup
	confirmer backup.Confirmer // belongs to watchCluster
}

func (a *Archiver) newWorkers(c Cluster, claimed lease.Claim) *workers {
	w, s := &workers{Cluster: c, claim: claimed}, a.Settings
	w.tier = tier.New(tier.Config{
		Store: a.leased, Led: a.led(), Pace: a.pace, Health: a.health, Logger: a.Logger,
		Backup: s.Backup, Keep: a.keep,
		DeleteDelay: func() time.Duration { return a.Resolver.ArchiveDeleteDelay(a.Machine.Image()) },
		Freezes:     a.freezes, Idle: a.idle.Load, ClockAgreed: c.MayDelete,
		Suspect:  func(upTo int64) { w.backup.Suspect(upTo) },
		Timeline: claimed.Timeline(), KeepUntil: time.UnixMilli(claimed.Promotion.KeepUntil),
	})
	w.inventory = tier.NewInventoryWriter(tier.InventoryConfig{
		Store: a.leased, Node: raft.NodeID(s.NodeID), Timeline: claimed.Timeline(),
		Led: a.led(), Health: a.health, Version: a.journal.Changed,
		Image: func() *metadata.Image { return backup.WithoutExclusive(a.Machine.Image()) },
	})
	if s.Backup {
		w.backup = backup.NewWriter(backup.Config{
			Store: a.leased, Archive: claimed.ID(), Timeline: backup.TimelineOf(claimed), Node: raft.NodeID(s.NodeID),
			Retention: a.retention, Lease: a.lease, Led: a.led(), PlanCut: c.Host.PlanCut,
			Journal: a.journal, LacksSegments: w.tier.LacksSegments, Idle: a.idle.Load,
			Health: a.health, Logger: a.Logger,
			IsTiered: func(image *metadata.Image, t *metadata.Topic) bool {
				return a.Resolver.TopicConfig(image, t).Tiered
			},
			Epoch: func() log.Epoch { return c.Metadata.Leadership().Epoch },
			Metadata: func(ctx context.Context, confirm bool) *metadata.Image {
				return a.ledMetadata(ctx, c, confirm)
			},
		})
	}
	return w
}

// work runs the workers until ctx ends, the lease is lost, or a recovery ends the timeline.
func (a *Archiver) work(ctx context.Context, w *workers) {
	a.health.Forget(health.Upload, health.Check, health.Delete, health.Backup) // of earlier workers
	working, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { w.tier.Run(working) })
	wg.Go(func() { w.inventory.Run(working) })
	wg.Go(func() { a.topics.Run(working) })
	wg.Go(func() { a.clean(working, w) })
	if w.backup != nil {
		wg.Go(func() { w.backup.Run(working) })
	}
	wg.Go(func() {
		a.awaitRecovery(working, w.claim)
		stop()
	})
	a.lease.Keep(working, func(err error) { a.health.Report(health.Lease, "", err) })
	stop()
	wg.Wait()
}

// retention returns the cluster's backup-retention.
func (a *Archiver) retention() backup.Retention {
	return backup.Retention(a.Resolver.BackupRetention(a.Machine.Image()))
}

// keep implements tier.Config.Keep. The longest retention counts: the cluster's, the backup's, or one
// that a freeze has inherited.
func (a *Archiver) keep(ctx context.Context) (time.Duration, error) {
	retention, err := backup.ReadRetention(ctx, a.store)
	if a.Settings.Backup && a.lease.State().Full { // the controller cannot store a shorter one
		retention = 0
	}
	if retention = max(retention, backup.Retention(a.freezes().Retention())); a.Settings.Backup {
		retention = max(retention, a.retention())
	}
	return retention.Keep(), err
}

// The timeouts of the steps of a stop.
const (
	prepareTimeout   = 2 * time.Second
	lastRoundTimeout = 5 * time.Second
	releaseTimeout   = 3 * time.Second
)

// PrepareStop writes the snapshots that the last round needs. Call it while the node still leads
// its partitions.
func (a *Archiver) PrepareStop(ctx context.Context) {
	if a == nil {
		return
	}
	if w := a.running.Load(); w != nil && w.backup != nil {
		ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
		defer cancel()
		w.backup.PrepareStop(ctx)
	}
}

// finish writes the last round and releases the lease. ctx has ended.
func (a *Archiver) finish(ctx context.Context, w *workers) {
	var lacks error
	if w.backup != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastRoundTimeout)
		defer cancel()
		lacks = w.backup.Finish(ctx)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
	defer cancel()
	w.inventory.Finish(ctx)
	if err := a.lease.Release(ctx); err != nil && !errors.Is(err, lease.ErrNotHeld) {
		a.Logger.Warn("cannot release the archive's lease", "err", err)
	}
	a.reportStop(lacks)
}

// reportStop is the last word on the backup: err is the reason why it lacks records.
func (a *Archiver) reportStop(err error) {
	switch copied := a.lease.State().Copy; {
	case err == nil || !a.Settings.Backup:
	case copied != "":
		a.Logger.Warn("this node is fenced, so the backup has none of its new records", "reason", copied)
	default:
		a.Logger.Error("the backup lacks the newest records of this node: keep its data directory", "err", err)
	}
}
