package archiver

import (
	"context"
	"maps"
	"time"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/server/archive/backup"
	"balsa/server/archive/health"
)

const (
	// cleanCheck is how often a node looks whether it should clean.
	cleanCheck = 5 * time.Second
	// topicsInterval is how often the markers of deleted topics are looked for, if none is due.
	topicsInterval = time.Hour
	// cleanPause is the wait after a failure, and between two looks at the folders of deleted topics.
	cleanPause = time.Minute
	// lateUploads is how long after a topic's deletion an upload may still create its folder.
	lateUploads = cleanPause
)

// cleaner has the times of a node's cleaning.
type cleaner struct {
	*Archiver
	*workers
	led                          log.Epoch // of the metadata, at the last look
	freezeCount                  int       // likewise
	markedAt, topicsAt, backupAt time.Time
}

// clean deletes the objects that belong to no partition. Each node marks deleted topics. The
// controller deletes their segments, and the old part of the backup.
func (a *Archiver) clean(ctx context.Context, w *workers) {
	c := cleaner{Archiver: a, workers: w}
	timers.Every(ctx, cleanCheck, func() {
		if !w.MayDelete.Holds(time.Now()) {
			return
		}
		c.markTopics(ctx)
		image, now := a.ledMetadata(ctx, w.Cluster, false), time.Now()
		if image == nil {
			return
		}
		// An earlier controller may have left work undone, even if it was this node.
		if epoch := w.Metadata.Leadership().Epoch; epoch != c.led {
			c.led, c.topicsAt = epoch, now
		}
		freezes := a.freezes()
		if len(freezes) != c.freezeCount {
			c.freezeCount, c.topicsAt, c.backupAt = len(freezes), now, now
		}
		if !now.Before(c.topicsAt) {
			due, err := w.tier.SweepTopics(ctx, func(topic [16]byte) bool { return image.TopicByID(topic) != nil })
			if c.topicsAt = a.after("deleted topics", err, topicsInterval); !due.IsZero() && due.Before(c.topicsAt) {
				c.topicsAt = due
			}
		}
		if retention := a.retention(); w.backup != nil && !now.Before(c.backupAt) {
			err := retention.Expire(ctx, a.leased, backup.TimelineOf(w.claim), freezes)
			c.backupAt = a.after("old backups", err, retention.ExpiryInterval())
		}
	})
}

// markTopics writes the markers of the topics whose deletion this node has seen.
func (c *cleaner) markTopics(ctx context.Context) {
	now := time.Now()
	since, newest := c.deleted.date(now)
	if len(since) == 0 || newest.Before(c.markedAt) && now.Sub(c.markedAt) < cleanPause {
		return
	}
	image := c.Machine.Image() // a recovery may have brought a topic back
	maps.DeleteFunc(since, func(topic [16]byte, _ int64) bool { return image.TopicByID(topic) != nil })
	found, err := c.tier.MarkDeleted(ctx, since)
	if found && err == nil {
		c.topicsAt = now
	}
	if c.health.Report(health.Delete, "markers of deleted topics", err); err == nil {
		c.markedAt = now
		c.deleted.forget(now.Add(-lateUploads))
	}
}

// after reports the outcome of a job, and returns when it is due again.
func (a *Archiver) after(job string, err error, interval time.Duration) time.Time {
	if a.health.Report(health.Delete, job, err); err != nil {
		interval = min(interval, cleanPause)
	}
	return time.Now().Add(interval)
}
