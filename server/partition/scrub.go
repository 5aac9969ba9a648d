package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/raft"
)

// Records leave by sendfile, so a broker does not see that they are damaged. The scrubber verifies a
// segment at once if a read has failed in it, and all others slowly. A replica with damage stays open,
// because the rest of its log may be the only copy (docs/internals/adr/0038-health.md).

const (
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

// HasDamage reports whether an open replica cannot read all its records.
func (m *Manager) HasDamage() bool { return m.damage.Load() }

// scrub looks for damage until ctx ends.
func (m *Manager) scrub(ctx context.Context) {
	for wait := confirmAfter; timers.Sleep(ctx, wait); {
		replicas := m.allReplicas()
		budget, damage := scrubBytes, false
		wait = sweepInterval
		for _, r := range replicas {
			if r.takenOut() || r.plog.Failed() != nil || r.plog.Ephemeral() {
				continue
			}
			err := cmp.Or(r.checkStart(), m.verify(ctx, r, &budget))
			if err != nil && !r.scrub.doubted {
				wait = confirmAfter
				_ = r.plog.RollAged(time.Nanosecond) // only a sealed segment can be deleted
				r.bell.Ring()
			} else {
				m.setDamage(ctx, r, err)
			}
			r.scrub.doubted, damage = err != nil, damage || r.group.Unreadable()
		}
		m.damage.Store(damage)
	}
}

func (m *Manager) setDamage(ctx context.Context, r *localReplica, damage error) {
	was := r.group.Unreadable()
	if r.group.SetUnreadable(ctx, damage != nil); was == (damage != nil) {
		return
	}
	if damage == nil {
		m.Logger.Info("a replica can read all its records again", "group", r.id)
	} else if t := m.image.Load().Topics[r.id.Topic]; t != nil {
		m.Logger.Error("a replica has damaged records", "topic", t.Name, "partition", r.id.Partition, "err", damage)
	}
}

// verify returns the damage in the replica's log, or nil. Only the periodic pass uses up budget.
func (m *Manager) verify(ctx context.Context, r *localReplica, budget *int) error {
	s, stop := &r.scrub, false
	read := func(from, end log.Index) (next log.Index, cost int) {
		defer m.Budget.Yield(ctx, time.Now())
		next, bytes, err := r.plog.Verify(from, scrubChunk)
		if err == nil || errors.Is(err, log.ErrCorrupt) { // other errors prove nothing
			s.failedAt, s.damage = next, err
		}
		if stop = err != nil || ctx.Err() != nil; bytes == 0 && !stop {
			next = end
		}
		return next, max(bytes, leastScrubCost)
	}
	if s.damage != nil {
		read(s.failedAt, 0)
	}
	for next, end := r.plog.TakeSuspect(); !stop && next < end; {
		next, _ = read(next, end)
	}
	if now := m.Now(); s.next >= s.end && now.Sub(s.began).Abs() >= scrubPeriod {
		s.next, s.end, s.began = 1, r.plog.LastIndex()+1, now
	}
	for !stop && *budget > 0 && s.next < s.end {
		next, cost := read(s.next, s.end)
		s.next, *budget = next, *budget-cost
	}
	return s.damage
}

// checkStart returns an error if the replica's oldest files are missing. The log takes that for the work
// of retention. It waits for a leader: release 0.4 can delete files before it saves the log start that allows it.
func (r *localReplica) checkStart() error {
	if r.partition == nil || r.group.Leadership().Leader == raft.NoNode && !r.group.Unreadable() {
		return nil
	}
	if first := r.plog.FirstOffset(); r.partition.lacks(first - 1) {
		return fmt.Errorf("%w: the files before offset %d are missing in %s", log.ErrCorrupt, first, r.dir)
	}
	return nil
}
