package metrics

import "time"

// Schedules describes the schedules of a node.
type Schedules struct {
	Sent, Skipped int64 // ticks
	Overlaps      int64 // ticks that were skipped because the last message was not done
	Failures      int64 // attempts to send a tick
	// Next has the schedules whose partition has a replica on this node. A cluster has at most
	// 10,000, so a scrape leaves out none.
	Next []NextTick
}

// NextTick is the first tick of a schedule that was not sent.
type NextTick struct {
	Queue, Schedule string
	Time            time.Time
}

func (s sheet) schedules(all Schedules) {
	ticks := s.counter("schedule_ticks_total", "Ticks of schedules on this node: sent, skipped because they were too late, "+
		"or left out for an overlap with the last message. One gap counts as 1,000 at most.", "result")
	ticks(float64(all.Sent), "sent")
	ticks(float64(all.Skipped), "skipped")
	ticks(float64(all.Overlaps), "overlap")
	s.counter("schedule_failures_total", "Attempts of this node to send a tick that were refused or did not commit. A tick is tried twice a second.")(float64(all.Failures))
	next := s.gauge("schedule_next_tick_timestamp_seconds", "The first tick of a schedule that was not sent, on each node with a replica of its partition. Missing while it is paused.",
		"topic", "schedule")
	for _, t := range all.Next {
		next(float64(t.Time.Unix()), t.Queue, t.Schedule)
	}
}
