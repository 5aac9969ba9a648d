package archiver

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/server/archive/backup"
	"balsa/server/archive/health"
	"balsa/server/archive/lease"
	"balsa/server/archive/tier"
	"balsa/server/metadata"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
)

// A node without the lease tries again after firstPause, then more and more seldom.
const firstPause, longestPause = 100 * time.Millisecond, 5 * time.Second

func (a *Archiver) openLease() (err error) {
	dir := a.Settings.DataDir
	host, _ := os.Hostname()         // it only helps people
	absolute, _ := filepath.Abs(dir) // likewise
	c := lease.Config{
		Store: a.store, FS: a.Platform.FS, Record: filepath.Join(dir, lease.RecordFile),
		Node: a.Settings.NodeID, Holder: host + ":" + absolute,
		Joining: a.Joining, Backup: a.Settings.Backup, Logger: a.Logger,
	}
	proven, _ := a.provenFile()
	if c.Used, err = a.Platform.FS.Exists(proven); err != nil {
		return err
	}
	if a.Platform.Instance != nil {
		c.Instance = a.Platform.Instance(dir)
	}
	if a.lease, err = lease.New(c); err == nil {
		a.leased = a.lease.Guarded()
	}
	return err
}

// awaitCluster waits until the node is registered. A copy of one node may never be, so it looks at
// its lease meanwhile, for the log and the metrics.
func (a *Archiver) awaitCluster(ctx context.Context, c Cluster) error {
	waiting, stop := context.WithCancel(ctx)
	var looking sync.WaitGroup
	looking.Go(func() {
		timers.Every(waiting, longestPause, func() {
			if claimed, err := lease.ReadClaim(waiting, a.store); err == nil {
				if err := a.lease.Inspect(waiting, claimed); errors.Is(err, lease.ErrFenced) {
					a.health.Report(health.Lease, "", err)
				}
			}
		})
	})
	defer looking.Wait()
	defer stop()
	return c.Registered(ctx)
}

// awaitLease returns the archive's claim when this node has its lease. ok is false if ctx has ended.
func (a *Archiver) awaitLease(ctx context.Context, c Cluster) (claimed lease.Claim, ok bool) {
	if a.isProven() {
		a.tellStart(nil)
	}
	told := false
	for pause := firstPause; ctx.Err() == nil; pause = min(2*pause, longestPause) {
		promotion := a.promotion()
		claimed, lost, err := a.claim(ctx, c)
		if err == nil || errors.Is(err, store.ErrSettings) {
			a.tellStart(err)
		}
		if !errors.Is(err, errUnclaimed) || pause == longestPause {
			a.health.Report(health.Open, "", err)
		}
		if err == nil {
			a.noteProven()
			claimed, err = a.acquire(ctx, c, claimed, lost)
			if errors.Is(err, lease.ErrFenced) && !told {
				told = true
				a.Logger.Error("this node is fenced: it only reads the archive. "+
					"If this copy is meant to go on in place of the original, run `balsa archive promote`",
					"location", a.store.Location, "reason", a.lease.State().Copy)
			}
			a.health.Report(health.Lease, "", err)
		}
		if err == nil {
			a.Logger.Info("using the archive", "location", a.store.Location, "encrypted", a.store.Key != "",
				"backup", a.Settings.Backup, "timeline", claimed.Timeline())
			return claimed, true
		}
		a.awaitChange(ctx, pause, func() bool { return a.promotion() != promotion })
	}
	return claimed, false
}

// awaitChange waits for a time, or until a new version of the metadata makes changed true.
func (a *Archiver) awaitChange(ctx context.Context, wait time.Duration, changed func() bool) {
	timer := time.NewTimer(wait)
	defer timer.Stop()
	for _, next := a.Machine.Watch(); !changed(); _, next = a.Machine.Watch() {
		select {
		case <-next:
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// acquire takes the lease, after a promotion if one is ordered. lost says that the store has lost
// the claim's object.
func (a *Archiver) acquire(ctx context.Context, c Cluster, claimed lease.Claim, lost bool) (_ lease.Claim, err error) {
	ordered := a.promotion()
	if ordered.Timeline > claimed.Timeline() && !ordered.IsRecovery() && a.lease.MayPromote(ordered.ID) {
		if claimed, err = a.promote(ctx, claimed, ordered); err != nil {
			return claimed, fmt.Errorf("begin timeline %d: %w", ordered.Timeline, err)
		}
	}
	a.acquiring.Store(new(time.Now()))
	defer a.acquiring.Store(nil)
	retention, err := backup.ReadRetention(ctx, a.store)
	if err != nil && !store.IsLoss(err) {
		return claimed, err
	}
	err = a.lease.Acquire(ctx, claimed, lease.Cluster{
		Promotion: ordered.ID, Retention: time.Duration(retention),
		Peers: func(ctx context.Context) map[int32]lease.State { return a.peerLeases(ctx, c) },
		Ahead: func(ctx context.Context, renewed time.Time) (string, error) {
			return a.ahead(ctx, c, claimed, renewed)
		},
	})
	if err == nil && ordered.IsRecovery() && ordered.Timeline > claimed.Timeline() {
		if claimed, err = a.promote(ctx, claimed, ordered); err != nil {
			return claimed, fmt.Errorf("begin timeline %d: %w", ordered.Timeline, err)
		}
		return a.acquire(ctx, c, claimed, false)
	}
	if err == nil && lost {
		a.Logger.Warn("the store has lost the archive's claim, which is written again", "object", lease.ClaimName)
		err = claimed.Write(ctx, a.store)
	}
	if err == nil {
		err = lease.MarkStarted(ctx, a.store)
	}
	return claimed, err
}

// ahead implements lease.Cluster.Ahead.
func (a *Archiver) ahead(ctx context.Context, c Cluster, claimed lease.Claim, renewed time.Time) (string, error) {
	timeline := backup.TimelineOf(claimed)
	if !renewed.IsZero() {
		last := max(renewed.UnixMilli(), a.lease.Progress().Last)
		return backup.WrittenAfter(ctx, a.store, timeline, c.Host.Node(), last+lease.WatchTime.Milliseconds())
	}
	// The disk is new, or has never had a lease. So the logs must tell.
	select {
	case <-a.elected:
	case <-ctx.Done():
		return "", ctx.Err()
	}
	present := func() *metadata.Image { return a.ledMetadata(ctx, c, true) }
	if reason, err := backup.Ahead(ctx, a.store, timeline, present, a.led().All()); reason != "" || err != nil {
		return reason, err
	}
	if reason, err := tier.Ahead(ctx, a.store, a.led().All()); reason != "" || err != nil {
		return reason, err
	}
	return a.laterTopic(ctx)
}

// laterTopic looks for the segments of a topic that the cluster has never had. That is a sign only
// before the first lease: until then, the folders of all unknown topics were marked or deleted.
func (a *Archiver) laterTopic(ctx context.Context) (string, error) {
	if leases, lost, err := lease.ReadAll(ctx, a.store); len(leases)+len(lost) > 0 || err != nil {
		return "", err
	}
	isKnown := func(topic [16]byte) bool {
		deleted, _ := a.deleted.pending()
		return a.Machine.Image().TopicByID(topic) != nil || !deleted[topic].IsZero()
	}
	topic, found, err := tier.UnmarkedTopic(ctx, a.store, isKnown)
	if !found || err != nil {
		return "", err
	}
	// This node's metadata may lag behind that of the topic's leaders.
	if a.awaitChange(ctx, longestPause, func() bool { return isKnown(topic) }); isKnown(topic) || ctx.Err() != nil {
		return "", ctx.Err()
	}
	return "the archive has segments of a later topic, in " + catalog.TopicFolder(topic), nil
}
