package scheduler

import (
	"sync/atomic"
	"time"

	"balsa/protocol/rules/schedule"
	"balsa/server/metadata"
)

// Stats describes the schedules of a node. The counters begin when the node starts.
type Stats struct {
	Sent    int64 // ticks that this node has proposed and seen committed
	Skipped int64 // missed ticks before those, which will never be sent; see maxSkipped
	// Overlaps counts the ticks that were skipped because the last message was not done.
	Overlaps int64
	// Failures counts the attempts that were refused or did not commit in time. A tick that is due
	// is tried every retryBackoff.
	Failures int64
	// Next has the schedules that are not paused, of the partitions with a replica on this node.
	// Followers have them too, so a tick is seen to be overdue while the partition has no leader.
	Next []NextTick
}

// NextTick is the first tick of a schedule that was not sent.
type NextTick struct {
	Queue, Schedule string
	Time            time.Time
}

// counters is the part of a Scheduler that Stats reads.
type counters struct {
	sent, skipped, overlaps, failures atomic.Int64
	// local is Scheduler.local, which is replaced and never changed.
	local atomic.Pointer[map[metadata.TopicPartition][]*entry]
}

// Stats returns the present numbers. It is safe for concurrent use.
func (s *Scheduler) Stats() Stats {
	c := &s.counters
	stats := Stats{Sent: c.sent.Load(), Skipped: c.skipped.Load(), Overlaps: c.overlaps.Load(), Failures: c.failures.Load()}
	local := c.local.Load()
	if local == nil {
		return stats
	}
	for _, entries := range *local {
		for _, e := range entries {
			if next := e.next.Load(); next != 0 && next != never {
				stats.Next = append(stats.Next, NextTick{e.queue, e.name, time.Unix(next, 0)})
			}
		}
	}
	return stats
}

// maxSkipped bounds the ticks that are counted for one gap, because each takes a step of the
// calendar, and a clock may jump by years.
const maxSkipped = 1000

// countTicks returns the number of ticks from first up to, but not including, a later one.
func countTicks(calendar schedule.Calendar, first, later time.Time) (n int64) {
	for tick := first; tick.Before(later) && n < maxSkipped; tick = calendar.Next(tick) {
		n++
	}
	return n
}
