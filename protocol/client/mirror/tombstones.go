package mirror

import "time"

// Compaction drops a tombstone or a transaction marker delete.retention.ms after the records that it
// hides. A copy that has such a record and misses the rest would keep a deleted key, or commit an aborted
// transaction. That cannot happen within delete.retention.ms after the copy was complete or empty. Later,
// the copy may go on only while the source's log has no holes. The present cleanup.policy does not
// matter, because it may have been another one in between.

// checkTombstones returns an error if the source may have dropped something that the copy needs from a run,
// which was fetched at a time.
func (c *cursor) checkTombstones(r run, fetched time.Time) error {
	retention := c.topic.rules.tombstones
	var empty time.Time
	if !c.hasRecords {
		empty = fetched
	}
	safe := c.progress().updateSafe(empty, retention)
	if !c.hasRecords || !r.holes || time.Now().UnixMilli() < safe {
		return nil
	}
	return stopf("the copy has been behind for longer than delete.retention.ms allowed, and the source has "+
		"compacted what follows offset %d, so tombstones may be lost: keep that config at the source above the "+
		"time that a whole copy takes, and %s", c.end-1, startAgain)
}

// updateSafe returns note.Safe for the source's present retention. The time counts anew whenever the copy
// has been complete or empty. Until then the shortest retention counts, because raising it brings no
// tombstone back. These are wall times, because the monotonic clock may stand still while the machine sleeps.
func (p *progress) updateSafe(empty time.Time, retention time.Duration) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := &p.noted
	if from := max(p.created, millis(empty), millis(p.complete)); from > n.SafeFrom {
		n.SafeFrom, n.Safe = from, 0
	}
	if until := n.SafeFrom + retention.Milliseconds(); n.Safe == 0 || until < n.Safe {
		n.Safe = until
	}
	return n.Safe
}
