package delivery

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/protocol/rules/queueing"
	"balsa/server/queue/share"
)

// Locks, delays and the times of records are wall times, because they outlive their leader. If the
// system clock is set, the leader corrects them. Only a date (DeliverAtHeader) follows the clock.

// clockJump is a moment at which the clock was set forwards. Both fields are in ms.
type clockJump struct {
	at int64 // when it was noticed, by the new clock
	by int64
}

// maxClockJumps bounds the jumps that a replica remembers.
const maxClockJumps = 16

// clockJumps remembers when the clock was set forwards, because earlier records then seem older
// than they are. A clock that is set back makes them seem younger, which loses nothing.
type clockJumps struct {
	mu    sync.Mutex // guards the fields below
	steps timers.Steps
	known []clockJump // the oldest first; elements never change
}

// until returns the jumps up to now.
func (j *clockJumps) until(now time.Time) []clockJump {
	j.mu.Lock()
	defer j.mu.Unlock()
	if step := j.steps.Next(now); step > 0 {
		recent := j.known[max(len(j.known)+1-maxClockJumps, 0):]
		j.known = append(recent, clockJump{now.UnixMilli(), step.Milliseconds()})
	}
	return j.known
}

// Ago returns a time in ms since 1970. Records that the broker has stamped with an earlier time are
// older than d, even if the clock was set forwards since.
func (e *Engine) Ago(d time.Duration) int64 {
	now := e.Now()
	ms := now.Add(-d).UnixMilli()
	for _, j := range slices.Backward(e.jumps.until(now)) {
		if ms < j.at {
			ms -= j.by
		}
	}
	return ms
}

// receivedAt converts the time of a batch to the present clock.
func (s *readSpan) receivedAt(ms int64) int64 {
	for _, j := range s.jumps {
		if ms <= j.at-j.by {
			ms += j.by
		}
	}
	return min(ms, s.now)
}

// followClock keeps the remaining time of locks, delays and rates if the clock was set since the last
// call. The caller holds e.mu.
func (e *Engine) followClock(s *sharePartition, now time.Time) {
	step := s.steps.Next(now)
	if s.now = now.UnixMilli(); step == 0 {
		return
	}
	s.census = nil // its deadlines are by the old clock
	e.moveCharges(s, func(share.Charge) int64 { return step.Milliseconds() })
	if s.leader.NextDeadline() == 0 {
		return
	}
	dated := e.readDelays(s, readSpan{onlyDates: true})
	e.reschedule(s, func(r share.Run) int64 {
		if _, fixed := dated[r.First]; fixed && r.DeliveryCount == 0 {
			return r.Until
		}
		return r.Until + step.Milliseconds()
	})
	e.Logger.Info("the clock was set: locks and delays keep their length", "by", step, "group", s.group, "topic", e.Topic, "partition", e.Partition)
}

// followAgreement suspends or resumes the expiry of records. The caller holds e.mu.
func (e *Engine) followAgreement(s *sharePartition, now time.Time) {
	if ageless := !e.ClockAgreed.Holds(now); ageless != s.ageless {
		s.ageless, s.census = ageless, nil // its deadlines follow the former verdict
	}
}

// boundDeadlines shortens the locks, delays and charges that an earlier leader has stored while its
// clock was far ahead. The caller holds e.mu.
func (e *Engine) boundDeadlines(s *sharePartition, now time.Time) {
	ms, latestLock, latestDelay := now.UnixMilli(), now.Add(maxLock).UnixMilli(), now.Add(queueing.MaxDelay).UnixMilli()
	// A long delay may be right. It can be wrong only if its record seems to come from the future.
	longDelays := sync.OnceValue(func() map[log.Offset]int64 {
		var suspects readSpan
		if e.ReceivedBefore != nil {
			suspects.from = e.ReceivedBefore(now.Add(time.Minute).UnixMilli())
		}
		return e.readDelays(s, suspects)
	})
	e.reschedule(s, func(r share.Run) int64 {
		if r.Until <= latestLock || r.DeliveryCount > 0 {
			return min(r.Until, latestLock)
		}
		return min(r.Until, latestDelay, cmp.Or(longDelays()[r.First], r.Until))
	})
	e.moveCharges(s, func(c share.Charge) int64 {
		if c.At-ms > c.Until-c.At { // more than its rounding explains
			return ms - c.At
		}
		return 0
	})
}

func (e *Engine) reschedule(s *sharePartition, until func(share.Run) int64) {
	for _, c := range s.leader.Reschedule(until) {
		e.propose(s, c)
	}
}

func (e *Engine) moveCharges(s *sharePartition, by func(share.Charge) int64) {
	changes := s.leader.MoveCharges(by)
	for _, c := range changes {
		e.propose(s, c)
	}
	if len(changes) > 0 {
		s.index.RefreshAll(e.Now().UnixMilli())
		e.setTimer(s)
	}
}

// readDelays reads when the records from span.from on are due, if they wait in the window for their
// first delivery. It leaves out records that it cannot read within maxExpiryReads. The caller holds
// e.mu.
func (e *Engine) readDelays(s *sharePartition, span readSpan) map[log.Offset]int64 {
	due := map[log.Offset]int64{}
	span.to = e.Log.ReadableEnd(false)
	span = e.findDelays(span)
	reads := 0
	for r := range s.leader.Partition().Runs(span.from) {
		if !span.delays || r.Until == 0 || r.DeliveryCount > 0 || r.First < span.from {
			continue
		}
		span.from = r.First
		p, err := e.readPiece(span, span.to)
		if reads++; err != nil || reads > maxExpiryReads {
			break
		}
		for _, record := range p.records {
			if record.DeliverAt > 0 {
				due[record.Offset] = record.DeliverAt
			}
		}
		span.from = p.next
	}
	return due
}
