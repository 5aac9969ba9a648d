package archiver

import (
	"time"

	"balsa/internal/archive/health"
	"balsa/internal/archive/store"
)

// Status is the state of a node's work with the archive.
type Status struct {
	Location string // empty: the node has no archive
	Problems []health.Problem
	Requests store.Counts
	// Segments and Bytes are in the archive, and PendingBytes are due for it. They count the
	// partitions that this node leads.
	Segments, Bytes, PendingBytes int64
	CacheBytes                    int64

	Backup          bool
	BackupRetention time.Duration // 0 without Backup
	// BackupLag is the age of the last moment at which the backup had everything that this node
	// leads. Until there is one, it counts from the node's start.
	BackupLag time.Duration
	// BackupWaiting is the number of partitions and coordinator shards that wait for their
	// snapshot.
	BackupWaiting int
}

// Status returns the present state. Its cost grows with the number of partitions.
func (a *Archiver) Status() Status {
	if a == nil {
		return Status{}
	}
	s := Status{
		Location: a.store.Location, Problems: a.health.Problems(), Requests: a.store.Counts(), CacheBytes: a.cache.Size(),
		Backup: a.Settings.Backup,
	}
	current := a.opened
	if w := a.running.Load(); w != nil {
		s.PendingBytes = w.tier.Pending()
		for _, l := range w.Leaders() {
			if l.View != nil {
				c := l.View().Catalog
				s.Segments, s.Bytes = s.Segments+int64(len(c.Segments)), s.Bytes+c.Bytes
			}
		}
		if w.backup != nil {
			var last time.Time
			if last, s.BackupWaiting = w.backup.Status(); !last.IsZero() {
				current = last
			}
		}
	}
	if s.Backup {
		s.BackupRetention, s.BackupLag = a.Settings.BackupRetention, max(time.Since(current), 0)
	}
	return s
}
