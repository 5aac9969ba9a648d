package scheduler

import (
	"context"
	"errors"
	"runtime"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log/batch"
	"balsa/protocol/rules/schedule"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/partition"
)

// Replica is the local replica of a partition. *partition.Partition implements it.
type Replica interface {
	LastTick(producer int64) (last time.Time, leads bool)
	ProduceTick(producer int64, tick time.Time, message batch.Record) (*partition.Append, error)
	SkipOverlap(producer int64, tick time.Time) (*raft.Proposal, error)
}

const (
	// commitTimeout bounds the wait for the ticks of one round.
	commitTimeout = 5 * time.Second
	// never is entry.next of a schedule that cannot send: a second in the year 36812.
	never = 1 << 40
)

// proposal is a tick that waits for its commit.
type proposal struct {
	entry   *entry
	tick    time.Time
	append  *partition.Append // of its message; nil if it has none
	overlap *raft.Proposal    // skips it, because the last message is not done; else nil
	skipped int64             // the missed ticks before it
}

func (p *proposal) wait(ctx context.Context) error {
	if p.overlap != nil {
		return p.overlap.Wait(ctx)
	}
	_, err := p.append.Wait(ctx)
	return err
}

// send sends the due ticks of some schedules of a partition. Each round proposes one tick of each
// schedule, so a tick never overtakes an earlier one that fails. Run tries failed ticks again.
func (s *Scheduler) send(ctx context.Context, at metadata.TopicPartition, entries []*entry) {
	replica := s.config.Replica(at)
	for replica != nil && len(entries) > 0 && ctx.Err() == nil {
		var proposals []proposal
		for _, e := range entries {
			if p := s.propose(replica, e); p.append != nil || p.overlap != nil {
				proposals = append(proposals, p)
			}
		}
		entries = s.awaitCommits(ctx, proposals)
	}
}

// awaitCommits waits for proposals, and returns the schedules of those that succeed.
func (s *Scheduler) awaitCommits(ctx context.Context, proposals []proposal) (entries []*entry) {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	for _, p := range proposals {
		if p.wait(ctx) != nil {
			s.counters.failures.Add(1)
			continue
		}
		if p.overlap == nil {
			s.counters.sent.Add(1)
		} else {
			s.counters.overlaps.Add(1)
			s.config.Logger.Info("a schedule skips a tick, because its last message is not done",
				"queue", p.entry.queue, "schedule", p.entry.name, "tick", p.tick)
		}
		s.counters.skipped.Add(p.skipped)
		p.entry.warned, entries = "", append(entries, p.entry)
	}
	return entries
}

// propose updates e.next, and proposes the tick that is due if this node may.
func (s *Scheduler) propose(replica Replica, e *entry) proposal {
	image, _ := s.config.Watch()
	if image.GroupConfigs(e.queue)[schedule.ConfigPrefix+e.name] != e.value {
		return proposal{} // Run replaces the entry
	}
	last, sends := replica.LastTick(e.producer)
	if sends {
		if reason := s.config.Blocked(image, e.queue, e.name); reason != "" {
			sends = false
			s.warn(e, reason)
		}
	}
	if !sends && e.next.Load() != 0 && last.Equal(e.last) {
		return proposal{} // e.next is still right
	}
	stored, calendar, err := e.read()
	if err != nil {
		s.warn(e, err.Error())
		e.next.Store(never)
		return proposal{}
	}
	s.checkZone(calendar.Zone().String())
	done, now := stored.Since, s.config.Now()
	if e.last = last; last.After(done) {
		done = last
	}
	if done.After(now.Add(schedule.Grace)) {
		s.warn(e, "a clock was ahead, and the schedule waits until "+done.Format(time.RFC3339)+": delete it and create it again")
	}
	if next := calendar.Next(done); next.IsZero() {
		e.next.Store(never)
	} else {
		e.next.Store(next.Unix())
	}
	tick, due := calendar.Due(done, now)
	if !due || !sends || !s.config.ClockAgreed.Holds(now) {
		return proposal{}
	}
	p := proposal{entry: e, tick: tick}
	if stored.SkipOverlap {
		p.overlap, err = replica.SkipOverlap(e.producer, tick)
	}
	if p.overlap == nil && err == nil {
		p.append, err = replica.ProduceTick(e.producer, tick, message(&stored.Definition, e.name, tick, now))
	}
	if err != nil && !errors.Is(err, kerr.NotLeaderForPartition) && !errors.Is(err, kerr.DuplicateSequenceNumber) {
		s.warn(e, err.Error())
	}
	if first := time.Unix(e.next.Load(), 0).UTC(); err == nil && tick.After(first) {
		p.skipped = countTicks(calendar, first, tick)
		s.config.Logger.Warn("a schedule has missed ticks, and sends the latest", "queue", e.queue, "schedule", e.name, "first", first, "latest", tick)
	}
	return p
}

func (e *entry) read() (schedule.Stored, schedule.Calendar, error) {
	stored, err := schedule.Read(e.value)
	if err != nil {
		return stored, schedule.Calendar{}, err
	}
	calendar, err := schedule.NewCalendar(stored.Cron, stored.Timezone)
	return stored, calendar, err
}

// checkZone warns once if the rules of a zone are those in the binary.
func (s *Scheduler) checkZone(zone string) {
	if _, seen := s.zones.LoadOrStore(zone, nil); !seen && schedule.IsBuiltIn(zone, s.config.ZoneSources) {
		s.config.Logger.Warn("a schedule uses the time zone data in the binary, which may be out of date",
			"zone", zone, "data", "of "+runtime.Version(), "remedy", "install the package tzdata, or set ZONEINFO")
	}
}

// warn counts a failure, and logs why the schedule does not send, once for each reason.
func (s *Scheduler) warn(e *entry, reason string) {
	s.counters.failures.Add(1)
	if e.warned != reason {
		e.warned = reason
		s.config.Logger.Warn("a schedule cannot send", "queue", e.queue, "schedule", e.name, "reason", reason)
	}
}

// message returns the record of a tick. Its timestamp is now, because a topic may refuse old ones.
func message(d *schedule.Definition, name string, tick, now time.Time) batch.Record {
	r := batch.Record{Timestamp: now.UnixMilli(), Value: append([]byte{}, d.Value...)}
	if d.Key != "" {
		r.Key = []byte(d.Key)
	}
	for _, h := range d.TickHeaders(name, tick) {
		r.Headers = append(r.Headers, batch.RecordHeader{Key: []byte(h.Name), Value: append([]byte{}, h.Value...)})
	}
	return r
}
