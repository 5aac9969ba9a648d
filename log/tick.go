package log

import (
	"errors"
	"fmt"
	"time"
)

const (
	// idleAfter is how long a log must be idle before Tick frees its caches, files and preallocated
	// space.
	idleAfter = 30 * time.Second
	// indexSyncEntries is the number of new index entries after which Tick fsyncs the index. After
	// a power cut, recovery then finds a clean point not far from the end: at the default
	// index.interval.bytes these entries stand for 64 MiB of data.
	indexSyncEntries = 16 << 10
)

// idleness is what Tick remembers between calls.
type idleness struct {
	activity uint64 // Log.activity at the last call
	since    time.Time
	swept    time.Time // when idle files were last closed

	expired  time.Time // when old headers were last dropped from the ring
	expireTo Index     // the next entry at that time

	last         Index     // Log.LastIndex at the last call
	appended     time.Time // when it last changed
	preallocated bool      // there may be preallocated space to cut
}

// Tick does the housekeeping that depends on time: it rolls the active segment by age, starts
// background fsyncs, empties the write buffer, deletes files and frees the caches of an idle log.
// Call it every few seconds. It returns quickly if nothing is due.
func (l *Log) Tick(now time.Time) error {
	if err := l.usable(); err != nil {
		return err
	}
	if err := l.rollByAge(); err != nil {
		return fmt.Errorf("tick %s: %w", l.dir, err)
	}
	l.mu.RLock()
	active := l.active()
	due := !l.dirtySince.IsZero() && l.config.FlushInterval > 0 && now.Sub(l.dirtySince) >= l.config.FlushInterval ||
		l.synced < active.size && l.fs.files.scarce()
	l.mu.RUnlock()
	if due {
		l.flushInBackground()
	}
	if active.index.due() {
		if err := active.index.sync(l.syncer); err != nil {
			return l.fail(err)
		}
	}
	if err := l.flushBuffer(); err != nil && !noSpace(err) { // on a full disk, the rest may free space
		return err
	}
	return l.releaseIdle(now)
}

// rollByAge rolls the active segment when its first record is older than segment.ms.
func (l *Log) rollByAge() error {
	l.mu.RLock()
	age := l.config.SegmentAge
	old := age > 0 && !l.activeSince.IsZero() && l.now().Sub(l.activeSince) > age
	l.mu.RUnlock()
	if !old {
		return nil
	}
	l.appendMu.Lock()
	defer l.appendMu.Unlock()
	if s, _, _ := l.activeState(); l.nextOffset == s.base || !l.rollDue(s, age, 0) {
		return nil
	}
	return l.roll()
}

// releaseIdle frees what an idle log does not need: recent headers, preallocated space and files
// that were not used lately. It also deletes the files of removed segments.
func (l *Log) releaseIdle(now time.Time) error {
	l.adminMu.Lock()
	defer l.adminMu.Unlock()
	err := errors.Join(l.deleteSegments(), l.cutWhenIdle(now))
	if a := l.activity.Load(); a != l.idle.activity || l.idle.since.IsZero() {
		l.idle.activity, l.idle.since = a, now
	}
	l.expireHeaders(now)
	if now.Sub(l.idle.swept) < idleAfter {
		return err
	}
	l.idle.swept = now
	l.mu.Lock()
	segments := l.segments
	if now.Sub(l.idle.since) >= idleAfter {
		l.ring, l.tail = ring{}, nil
	}
	l.mu.Unlock()
	for k, s := range segments {
		if k < len(segments)-1 {
			s.data.closeIdle() // the active one stays open, so that its next fsync reports failed writes
		}
		s.index.file.closeIdle()
		s.txns.file.closeIdle()
	}
	return err
}

// expireHeaders drops the headers that have been in the ring for ringAge. Readers that are further
// behind use the index. The caller holds adminMu.
func (l *Log) expireHeaders(now time.Time) {
	if now.Sub(l.idle.expired) < ringAge {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ring.expire(l.idle.expireTo)
	l.idle.expired, l.idle.expireTo = now, l.nextIndex
}

// due returns whether the index should be fsynced.
func (x *index) due() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.dirty >= indexSyncEntries
}
