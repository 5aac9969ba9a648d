package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/raft"
)

// The scrubber is the only search for damage in open replicas (docs/internals/adr/0038-health.md). A broker
// would notice neither kind by itself: writes to a deleted file succeed, and records leave by sendfile.

const (
	// fileChecks is the number of intact replicas whose files one round checks.
	fileChecks = 200
	// In each sweepInterval the scrubber reads scrubBytes, which makes 135 GiB a day. One read has up to
	// scrubChunk, and counts as leastScrubCost or more.
	scrubBytes     = 8 << 20
	scrubChunk     = 1 << 20
	leastScrubCost = 32 << 10
	// scrubPeriod is the least time between two passes over a replica.
	scrubPeriod = 24 * time.Hour
	// confirmAfter is the time after which a fault must show again to count as damage.
	confirmAfter = time.Second
)

// scrubState is the scrubber's state of one replica.
type scrubState struct {
	next, end log.Index // the rest of the pass under way
	began     time.Time // of the last pass
	damage    error     // found by a read from failedAt
	failedAt  log.Index
	doubted   bool // the last round has found a fault
}

// setDamage notes whether a replica has damaged records. It stays open, because the rest of its log may be the
// only copy.
func (m *Manager) setDamage(ctx context.Context, r *localReplica, damage error) {
	was := r.group.Unreadable()
	if r.group.SetUnreadable(ctx, damage != nil); was == (damage != nil) {
		return
	}
	if damage == nil {
		m.Logger.Info("a replica can read all its records again", "group", r.id)
	} else if t := m.image.Load().TopicByID(r.id.Topic); t != nil {
		m.Logger.Error("a replica has damaged records", "topic", t.Name, "partition", r.id.Partition, "err", damage)
	}
}

// HasDamage reports whether an open replica cannot read all its records.
func (m *Manager) HasDamage() bool { return m.damage.Load() }

// CheckAllFiles stops all replicas whose files are missing or were replaced. Call it before a node serves
// again whose LogsDir was away.
func (m *Manager) CheckAllFiles() {
	for _, r := range m.allReplicas() {
		r.hasFiles()
	}
}

// hasFiles reports whether a replica goes on with its files. One that has lost files stops, until they are
// back or the other voters rebuild it.
func (r *localReplica) hasFiles() bool {
	if r.takenOut() || r.plog.Ephemeral() {
		return false
	}
	err := r.plog.CheckFiles()
	if !errors.Is(err, log.ErrCorrupt) {
		return true
	}
	_ = r.group.Outdate(err) // it fails only for an ephemeral replica
	return false
}

// scrubber is the state of Manager.scrub.
type scrubber struct {
	*Manager
	unchecked            []raft.GroupID // their files come next
	filesDue, recordsDue time.Time
}

// scrub looks for damage until ctx ends.
func (m *Manager) scrub(ctx context.Context) {
	s := scrubber{Manager: m}
	for wait := min(confirmAfter, m.sweepInterval()); timers.Sleep(ctx, wait); {
		if s.checkFilesIfDue(); !time.Now().Before(s.recordsDue) {
			s.checkRecords(ctx)
		}
		wait = min(time.Until(s.filesDue), time.Until(s.recordsDue))
	}
}

// checkFilesIfDue continues after the last replica that it has checked. checkRecords calls it too, because a
// round of that may take many seconds.
func (s *scrubber) checkFilesIfDue() {
	now := time.Now()
	if now.Before(s.filesDue) {
		return
	}
	s.filesDue = now.Add(s.sweepInterval())
	if mounted, _ := s.FS.Exists(s.logsDir); !mounted {
		return // the volume may only be unmounted, and the whole node withdraws
	}
	if len(s.unchecked) == 0 {
		s.mu.RLock()
		s.unchecked = slices.Collect(maps.Keys(s.replicas))
		s.mu.RUnlock()
	}
	for intact := 0; intact < fileChecks && len(s.unchecked) > 0; s.unchecked = s.unchecked[1:] {
		if r := s.lookup(s.unchecked[0]); r != nil && r.hasFiles() {
			intact++
		}
	}
}

// checkRecords verifies a segment at once if a read has failed in it, and all others slowly.
func (s *scrubber) checkRecords(ctx context.Context) {
	budget, found, pause := scrubBytes, false, sweepInterval
	for _, r := range s.allReplicas() {
		s.checkFilesIfDue()
		if r.takenOut() || r.plog.Failed() != nil || r.plog.Ephemeral() {
			continue
		}
		err := cmp.Or(r.checkStart(), s.verify(ctx, r, &budget))
		if err != nil && !r.scrub.doubted {
			pause = confirmAfter
			_ = r.plog.RollAged(time.Nanosecond) // only a sealed segment can be deleted
			r.bell.Ring()
		} else {
			s.setDamage(ctx, r, err)
		}
		r.scrub.doubted, found = err != nil, found || r.group.Unreadable()
	}
	s.damage.Store(found)
	s.recordsDue = time.Now().Add(pause)
}

// verify returns the damage in the replica's log, or nil. Only the periodic pass uses up budget.
func (s *scrubber) verify(ctx context.Context, r *localReplica, budget *int) error {
	state, stop := &r.scrub, false
	read := func(from, end log.Index) (next log.Index, cost int) {
		s.checkFilesIfDue()
		defer s.Budget.Yield(ctx, time.Now())
		next, bytes, err := r.plog.Verify(from, scrubChunk)
		if err == nil || errors.Is(err, log.ErrCorrupt) { // other errors prove nothing
			state.failedAt, state.damage = next, err
		}
		if stop = err != nil || ctx.Err() != nil; bytes == 0 && !stop {
			next = end
		}
		return next, max(bytes, leastScrubCost)
	}
	if state.damage != nil {
		read(state.failedAt, 0)
	}
	for next, end := r.plog.TakeSuspect(); !stop && next < end; {
		next, _ = read(next, end)
	}
	if now := s.Now(); state.next >= state.end && now.Sub(state.began).Abs() >= scrubPeriod {
		state.next, state.end, state.began = 1, r.plog.LastIndex()+1, now
	}
	for !stop && *budget > 0 && state.next < state.end {
		next, cost := read(state.next, state.end)
		state.next, *budget = next, *budget-cost
	}
	return state.damage
}

// checkStart returns an error if the replica's oldest files are missing. The log takes that for the work
// of retention. It waits for a leader, because the saved log start may be older than the deletion of the files.
func (r *localReplica) checkStart() error {
	if r.partition == nil || r.group.Leadership().Leader == raft.NoNode && !r.group.Unreadable() {
		return nil
	}
	if first := r.plog.FirstOffset(); r.partition.lacks(first - 1) {
		return fmt.Errorf("%w: the files before offset %d are missing in %s", log.ErrCorrupt, first, r.dir)
	}
	return nil
}
