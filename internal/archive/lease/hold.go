package lease

import (
	"cmp"
	"slices"
	"time"
)

const (
	// HoldTime is the duration of a Hold.
	HoldTime = 72 * time.Hour
	// holdSlack allows for nodes whose clocks are behind.
	holdSlack = time.Hour
	maxHolds  = 16
)

// Hold delays the deletions of a cluster that may be a copy. A copy that starts while its original
// is stopped looks like a cluster that was moved or rebooted, so it gets the lease. But it keeps
// the objects that the original needs until the mistake can be noticed.
type Hold struct {
	Until int64 `json:"until"` // ms since 1970
	// Retention is the backup's at the start. A copy may have a shorter one.
	Retention time.Duration `json:"retention_ns,omitempty"`
	// MovedFrom is the last holder of the lease, if that had another host name or path.
	MovedFrom string `json:"moved_from,omitempty"`
}

// began returns the earliest time at which the copy can have changed something.
func (h Hold) began() time.Time { return time.UnixMilli(h.Until).Add(-HoldTime - holdSlack) }

// Holds are sorted by their ends. The slice never changes.
type Holds []Hold

// After returns the holds that end after a time, in ms since 1970.
func (hs Holds) After(ms int64) Holds {
	return slices.DeleteFunc(slices.Clone(hs), func(h Hold) bool { return h.Until <= ms })
}

// Keep reports whether an object must stay that has not been needed since a time. The original had
// also given up the objects from before a hold. So frequent restarts cannot keep an object for ever.
func (hs Holds) Keep(unneededSince time.Time) bool {
	return len(hs) > 0 && !unneededSince.Before(hs[0].began())
}

// Retention returns the longest retention of the backup that a hold has inherited.
func (hs Holds) Retention() (longest time.Duration) {
	for _, h := range hs {
		longest = max(longest, h.Retention)
	}
	return longest
}

// OldestPoint returns the oldest time to which a restore must stay possible, if the backup has a
// retention. It is in ms since 1970, and not later than limit.
func (hs Holds) OldestPoint(retention time.Duration, limit int64) int64 {
	for _, h := range hs {
		limit = min(limit, h.began().Add(-max(retention, h.Retention)).UnixMilli())
	}
	return limit
}

// with returns the running holds of both lists. If they are too many, it drops those in the middle.
func (hs Holds) with(others ...Hold) Holds {
	all := append(slices.Clone(hs), others...).After(time.Now().UnixMilli())
	slices.SortStableFunc(all, func(a, b Hold) int { return cmp.Compare(a.Until, b.Until) })
	all = slices.CompactFunc(all, func(a, b Hold) bool { return a.Until == b.Until })
	if excess := len(all) - maxHolds; excess > 0 {
		all = slices.Delete(all, 1, 1+excess)
	}
	return all
}

// noteHolds runs before a process takes the lease. If another node has its lease, that node's holds
// apply. Otherwise the process begins a hold, unless it has proof that it is no copy. l may be nil.
func (h *Holder) noteHolds(l *Lease, peer *State, retention time.Duration) {
	promoted := h.disk.Promotion != "" && len(h.disk.Versions) == 0
	switch {
	case peer != nil:
		h.disk.Holds = h.disk.Holds.with(peer.Holds...)
	case h.Used && !promoted && !h.isSameDirectory(l):
		hold := Hold{Until: time.Now().Add(HoldTime).UnixMilli(), Retention: retention}
		if l != nil && l.Holder != h.Holder {
			hold.MovedFrom = l.Holder
		}
		h.disk.Holds = h.disk.Holds.with(hold)
		h.Logger.Warn("this cluster was moved or rebooted, or is a copy: for now it deletes nothing from the archive. "+
			"Unless it is a copy, `balsa archive promote` ends the wait",
			"until", formatTime(time.UnixMilli(hold.Until)), "moved from", hold.MovedFrom)
	}
	h.Used = false // this process stays what it is
	h.change(func(s *State) { s.Holds = h.disk.Holds })
}

// isSameDirectory reports whether a lease was written from this very data directory. Without an
// Instance, the host name and the path must do. l may be nil.
func (h *Holder) isSameDirectory(l *Lease) bool {
	return l != nil && l.Instance == h.Instance && (h.Instance != "" || l.Holder == h.Holder)
}
