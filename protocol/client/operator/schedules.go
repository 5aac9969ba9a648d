package operator

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"balsa/protocol/queue"
)

// ScheduleDescription is a schedule with its ticks.
type ScheduleDescription struct {
	queue.Schedule

	Upcoming  []time.Time `json:"upcoming"`           // the next ticks, in the schedule's zone
	LastTick  time.Time   `json:"last_tick,omitzero"` // zero: none yet, or unknown
	LastKnown bool        `json:"last_tick_known"`
}

const (
	upcomingTicks   = 3
	lastTickTimeout = 2 * time.Second
)

// DescribeSchedule adds the ticks to a schedule. It works also while the queue has no leader.
func DescribeSchedule(ctx context.Context, queues *queue.Queues, s queue.Schedule, now time.Time) ScheduleDescription {
	ctx, cancel := context.WithTimeout(ctx, lastTickTimeout)
	defer cancel()
	last, err := queues.LastTick(ctx, s.Queue, s.Name)
	d := ScheduleDescription{Schedule: s, Upcoming: []time.Time{}, LastTick: last.UTC(), LastKnown: err == nil}
	for next := s.Next(now); !next.IsZero() && len(d.Upcoming) < upcomingTicks; next = s.Next(next) {
		d.Upcoming = append(d.Upcoming, next)
		d.LastTick = last.In(next.Location())
	}
	return d
}

// Last returns the last tick for people. write formats a time.
func (d *ScheduleDescription) Last(write func(time.Time) string) string {
	switch {
	case !d.LastKnown:
		return "unknown"
	case d.LastTick.IsZero():
		return "none yet"
	}
	return write(d.LastTick)
}

// Settings returns the schedule in the words of `balsa schedule create`.
func (d *ScheduleDescription) Settings() []queue.Setting {
	list := []queue.Setting{
		{Name: "cron", Value: d.Cron},
		{Name: "timezone", Value: cmp.Or(d.Timezone, "UTC")},
		{Name: "paused", Value: strconv.FormatBool(d.Paused)},
		{Name: "skip-overlap", Value: strconv.FormatBool(d.SkipOverlap)},
	}
	if d.Key != "" {
		list = append(list, queue.Setting{Name: "key", Value: d.Key})
	}
	for _, name := range slices.Sorted(maps.Keys(d.Headers)) {
		list = append(list, queue.Setting{Name: "header", Value: name + "=" + d.Headers[name]})
	}
	return append(list, queue.Setting{Name: "message", Value: d.Value})
}
