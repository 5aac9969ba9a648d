package archiver

import (
	"cmp"
	"fmt"
	"time"

	"balsa/server/archive/backup"
	"balsa/server/archive/health"
	"balsa/server/archive/lease"
	"balsa/server/platform/store"
)

// Status is the state of a node's work with the archive. protocol.ArchiveHealth describes most
// fields.
type Status struct {
	Location string // empty: the node has no archive
	Lease    lease.State
	// FrozenUntil is the end of the last running freeze; zero if there is none. MovedFrom is that of a freeze.
	FrozenUntil time.Time
	MovedFrom   string
	Problems    []health.Problem
	Notices     []string
	Requests    store.Counts
	// Segments and Bytes are in the archive, and PendingBytes are due for it. They count the
	// partitions that this node leads.
	Segments, Bytes, PendingBytes int64
	CacheBytes                    int64

	Backup            bool // without it the fields below are zero
	BackupRetention   time.Duration
	BackupPoint       time.Time
	BackupLag         time.Duration
	BackupUnconfirmed bool
	BackupLacking     string
	BackupWaiting     int
	Audit             backup.Audit
}

// quickLease is the time in which a node takes a lease that it need not watch.
const quickLease = 3 * time.Second

// Status returns the present state. Its cost grows with the number of partitions.
func (a *Archiver) Status() Status {
	if a == nil {
		return Status{}
	}
	s := Status{
		Location: a.store.Location, Lease: a.lease.State(), Problems: a.health.Problems(), Requests: a.store.Counts(),
		Notices: a.store.Notices(), CacheBytes: a.cache.Size(), Backup: a.Settings.Backup,
	}
	for _, freeze := range a.freezes() {
		s.FrozenUntil, s.MovedFrom = time.UnixMilli(freeze.Until), cmp.Or(s.MovedFrom, freeze.MovedFrom)
	}
	if began := a.acquiring.Load(); began != nil && time.Since(*began) > quickLease && s.Lease.Copy == "" {
		s.Notices = append(s.Notices, fmt.Sprintf("node %d writes nothing to the archive yet: "+
			"it first makes sure that it is no copy of another", a.Settings.NodeID))
	}
	for _, l := range a.led().All() {
		if l.View != nil {
			c := l.View().Catalog
			s.Segments, s.Bytes = s.Segments+int64(len(c.Segments)), s.Bytes+c.Bytes
		}
	}
	w := a.running.Load()
	if w != nil {
		s.PendingBytes = w.tier.Pending()
	}
	if s.Backup {
		a.addBackup(&s, w)
	}
	return s
}

// addBackup fills in the fields of the backup. w is nil without the lease.
func (a *Archiver) addBackup(s *Status, w *workers) {
	s.BackupRetention, s.BackupUnconfirmed = time.Duration(a.retention()), true
	progress := a.lease.Progress()
	point := progress.Point()
	if w != nil {
		s.BackupWaiting, s.Audit = w.backup.Waiting(), w.backup.Audit()
		if ahead := w.backup.Ahead(); ahead > backup.Period {
			s.Notices = append(s.Notices, "a node's clock was ahead, so the times in the backup are too late. "+
				"The backup goes on, but no point is confirmed until the clocks have caught up, in "+(2*ahead).Round(time.Second).String())
		}
		if p := a.proof.Load(); p.holdsFor(w.backup.Report()) {
			s.BackupLacking = a.describeLacking(p.lacking)
			if p.reported > 0 {
				point, s.BackupUnconfirmed = p.reported, false
			}
		}
	}
	if s.BackupLag = time.Since(a.opened); point > 0 {
		s.BackupPoint = time.UnixMilli(point)
		s.BackupLag = max(time.Since(s.BackupPoint), 0)
	}
}
