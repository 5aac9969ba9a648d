package archiver

import (
	"context"
	"time"

	"balsa/internal/archive/backup"
	"balsa/internal/archive/health"
	"balsa/internal/timers"
)

const (
	// cleanCheck is how often a node looks whether it should clean.
	cleanCheck = 5 * time.Second
	// topicsInterval is how often the segments of deleted topics are looked for, if the metadata
	// does not change.
	topicsInterval = time.Hour
	// cleanPause is the wait after a failure, or after a change of the metadata.
	cleanPause = time.Minute
)

// clean deletes the objects that belong to no partition: those of deleted topics, and the old part
// of the backup. The controller does this.
func (a *Archiver) clean(ctx context.Context, w *workers) {
	var topicsAt, backupAt time.Time
	seen, led := a.Machine.Image(), w.Metadata.Leadership().Epoch
	timers.Every(ctx, cleanCheck, func() {
		image, now := a.ledMetadata(ctx, w.Cluster, false), time.Now()
		if image == nil {
			return
		}
		// An earlier controller may have left work undone, even if it was this node.
		if epoch := w.Metadata.Leadership().Epoch; epoch != led {
			led, topicsAt = epoch, now
		}
		for id := range seen.Topics {
			if image.Topics[id] == nil {
				topicsAt = now
			}
		}
		if !now.Before(topicsAt) {
			topicsAt = a.after("deleted topics", w.tier.SweepTopics(ctx, a.existing(w.Cluster)), topicsInterval)
		}
		// A topic may have come and gone between two looks, and an upload may land after its
		// topic's sweep.
		if soon := now.Add(cleanPause); image.Version != seen.Version && soon.Before(topicsAt) {
			topicsAt = soon
		}
		seen = image
		if retention := backup.Retention(a.Settings.BackupRetention); w.backup != nil && !now.Before(backupAt) {
			backupAt = a.after("old backups", retention.Expire(ctx, a.store), retention.ExpiryInterval())
		}
	})
}

// after reports the outcome of a job, and returns when it is due again.
func (a *Archiver) after(job string, err error, interval time.Duration) time.Time {
	if a.health.Report(health.Delete, job, err); err != nil {
		interval = min(interval, cleanPause)
	}
	return time.Now().Add(interval)
}

// existing returns a tier.Topics.
func (a *Archiver) existing(c Cluster) func(context.Context) (func([16]byte) bool, error) {
	return func(ctx context.Context) (func([16]byte) bool, error) {
		// Another node may have applied a new topic before this one. A barrier brings that in.
		if c.Metadata.Barrier(ctx) != nil {
			return func([16]byte) bool { return true }, nil // the next controller does it
		}
		image := a.Machine.Image()
		return func(topic [16]byte) bool { return image.Topics[topic] != nil }, nil
	}
}
