package lease

import (
	"cmp"
	"slices"
	"time"
)

const (
	// freezeTime is the duration of a Freeze.
	freezeTime = 72 * time.Hour
	// freezeSlack allows for nodes whose clocks are behind.
	freezeSlack = time.Hour
	maxFreezes  = 16
)

// Freeze delays the deletions of a cluster that may be a copy. A copy that starts while its original
// is stopped looks like a cluster that was moved or rebooted, so it gets the lease. But it keeps
// the objects that the original needs until the mistake can be noticed.
type Freeze struct {
	Until int64 `json:"until"` // ms since 1970
	// RetentionNanos is the backup's at the start. A copy may have a shorter one.
	RetentionNanos int64 `json:"retention_ns,omitzero"`
	// MovedFrom is the last holder of the lease, if that had another host name or path.
	MovedFrom string `json:"moved_from,omitempty"`
}

// began returns the earliest time at which the copy can have changed something.
func (f Freeze) began() time.Time { return time.UnixMilli(f.Until).Add(-freezeTime - freezeSlack) }

// Freezes are sorted by their ends. The slice never changes.
type Freezes []Freeze

// After returns the freezes that end after a time, in ms since 1970.
func (all Freezes) After(ms int64) Freezes {
	return slices.DeleteFunc(slices.Clone(all), func(f Freeze) bool { return f.Until <= ms })
}

// Keep reports whether an object must stay that has not been needed since a time. The original had
// also given up the objects from before a freeze. So frequent restarts cannot keep an object for ever.
func (all Freezes) Keep(unneededSince time.Time) bool {
	return len(all) > 0 && !unneededSince.Before(all[0].began())
}

// Retention returns the longest retention of the backup that a freeze has inherited.
func (all Freezes) Retention() (longest time.Duration) {
	for _, f := range all {
		longest = max(longest, time.Duration(f.RetentionNanos))
	}
	return longest
}

// OldestPoint returns the oldest time to which a restore must stay possible, if the backup has a
// retention. It is in ms since 1970, and not later than limit.
func (all Freezes) OldestPoint(retention time.Duration, limit int64) int64 {
	for _, f := range all {
		limit = min(limit, f.began().Add(-max(retention, time.Duration(f.RetentionNanos))).UnixMilli())
	}
	return limit
}

// with returns the freezes of both lists. If they are too many, it drops those that have ended, and then
// those in the middle. It keeps ended ones otherwise, because a starting node may have a wrong clock.
func (all Freezes) with(others ...Freeze) Freezes {
	all = append(slices.Clone(all), others...)
	slices.SortStableFunc(all, func(a, b Freeze) int { return cmp.Compare(a.Until, b.Until) })
	all = slices.CompactFunc(all, func(a, b Freeze) bool { return a.Until == b.Until })
	if len(all) > maxFreezes {
		all = all.After(time.Now().UnixMilli())
	}
	if excess := len(all) - maxFreezes; excess > 0 {
		all = slices.Delete(all, 1, 1+excess)
	}
	return all
}

// noteFreezes runs before a process takes the lease. If another node has its lease, that node's freezes
// apply. Otherwise the process begins a freeze, unless it has proof that it is no copy. l may be nil.
func (h *Holder) noteFreezes(l *Lease, peer *State, retention time.Duration) {
	promoted := h.disk.Promotion != "" && len(h.disk.Versions) == 0
	switch {
	case peer != nil:
		h.disk.Freezes = h.disk.Freezes.with(peer.Freezes...)
	case h.Used && !promoted && !h.isSameDirectory(l):
		freeze := Freeze{Until: time.Now().Add(freezeTime).UnixMilli(), RetentionNanos: int64(retention)}
		if l != nil && l.Holder != h.Holder {
			freeze.MovedFrom = l.Holder
		}
		h.disk.Freezes = h.disk.Freezes.with(freeze)
		h.Logger.Warn("this cluster was moved or rebooted, or is a copy: for now it deletes nothing from the archive. "+
			"Unless it is a copy, `balsa archive promote` ends the wait",
			"until", formatTime(time.UnixMilli(freeze.Until)), "moved from", freeze.MovedFrom)
	}
	h.Used = false // this process stays what it is
	h.change(func(s *State) { s.Freezes = h.disk.Freezes })
}

// isSameDirectory reports whether a lease was written from this very data directory. Without an
// Instance, the host name and the path must do. l may be nil.
func (h *Holder) isSameDirectory(l *Lease) bool {
	return l != nil && l.Instance == h.Instance && (h.Instance != "" || l.Holder == h.Holder)
}
