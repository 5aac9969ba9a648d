package operator

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"balsa/internal/human"
	"balsa/internal/safetext"
	"balsa/protocol/rules/queueing"
)

// Rate writes messages a second, or a dash if that is unknown.
func Rate(perSecond float64) string {
	scale := 1.0
	switch {
	case perSecond < 0:
		return "-"
	case perSecond < 1:
		scale = 100
	case perSecond < 100:
		scale = 10
	}
	return strconv.FormatFloat(math.Round(perSecond*scale)/scale, 'f', -1, 64) + "/s"
}

// EmptyIn returns EmptySeconds as a duration of at most ten years.
func (h History) EmptyIn() time.Duration {
	return time.Duration(min(h.EmptySeconds, (3650*human.Day).Seconds())) * time.Second
}

// outlook describes the trend of the backlog in a few words, such as "growing since 10:42".
func (h History) outlook(zone *time.Location) string {
	switch h.Trend {
	case CaughtUp:
		return "caught up"
	case Shrinking:
		return "gone in " + human.Roughly(h.EmptyIn())
	case Steady:
		return "steady"
	case Growing, Stalled:
		return string(h.Trend) + " " + h.SinceText(zone)
	}
	return "trend unknown"
}

// SinceText writes Since, such as "since 10:42". It is empty if the trend has no beginning.
func (h History) SinceText(zone *time.Location) string {
	if h.Since.IsZero() {
		return ""
	}
	text := "since " + h.Since.In(zone).Format("15:04")
	if first := h.Samples[0]; first.Time.Equal(h.Since) && first.Backlog > 0 {
		text += " or earlier"
	}
	return text
}

// Lines describes a group of a queue for a terminal.
func (a Activity) Lines(zone *time.Location) []string {
	workers := "unknown"
	if a.Workers >= 0 {
		workers = strconv.FormatInt(a.Workers, 10)
	}
	const most = 5
	for i, c := range a.Clients() {
		if i == most {
			workers += "  and others"
			break
		}
		workers += fmt.Sprintf("  %s at %s", safetext.Word(c.Client), safetext.Word(c.Host))
		if c.Count > 1 {
			workers += fmt.Sprintf(" (%d)", c.Count)
		}
		if c.Silent() {
			workers += ", last seen " + human.Roughly(c.Idle) + " ago"
		}
	}
	return []string{"workers " + workers, a.BacklogLine("backlog", zone)}
}

// WorkerClient has the workers with one client id and host.
type WorkerClient struct {
	Client, Host string
	Count        int
	Idle         time.Duration // since the last request of one of them
}

// Silent reports whether the workers have not been heard for longer than a long poll takes.
func (c WorkerClient) Silent() bool { return c.Idle > 20*time.Second }

// Clients returns the listed workers by client id and host.
func (a Activity) Clients() (all []WorkerClient) {
	for _, w := range a.List {
		idle := time.Duration(w.IdleSeconds) * time.Second
		if n := len(all); n == 0 || all[n-1].Client != w.Client || all[n-1].Host != w.Host {
			all = append(all, WorkerClient{Client: w.Client, Host: w.Host, Idle: idle})
		}
		c := &all[len(all)-1]
		c.Count, c.Idle = c.Count+1, min(c.Idle, idle)
	}
	return all
}

// BacklogLine describes the history of a group for a terminal. name is "lag" or "backlog".
func (h History) BacklogLine(name string, zone *time.Location) string {
	chart, peak := h.sparkline(zone, func(s queueing.Sample) float64 { return float64(s.Backlog) })
	if peak < 0 {
		return "history unknown"
	}
	return fmt.Sprintf("history of %s  %s  peak %.0f  in %s  out %s  %s",
		name, chart, max(peak, float64(h.Backlog)), Rate(h.In), Rate(h.Out), h.outlook(zone))
}

// TrafficLine describes the history of a topic for a terminal.
func (h History) TrafficLine(zone *time.Location) string {
	chart, peak := h.sparkline(zone, func(s queueing.Sample) float64 { return s.In })
	if peak < 0 {
		return "history unknown"
	}
	return fmt.Sprintf("history of traffic  %s  peak %s  in %s", chart, Rate(peak), Rate(h.In))
}

// sparkline draws the largest value of equal periods, between their first and last time. A dot is
// a gap. peak is negative if no value is known.
func (h History) sparkline(zone *time.Location, value func(queueing.Sample) float64) (chart string, peak float64) {
	if len(h.Samples) == 0 {
		return "", queueing.UnknownCount
	}
	const width = 30
	first, last := h.Samples[0].Time, h.Samples[len(h.Samples)-1].Time
	step := max(queueing.SampleInterval, last.Sub(first)/(width-1))
	cell := func(t time.Time) int { return int(min(max(0, (t.Sub(first)+step/2)/step), width-1)) }
	cells := slices.Repeat([]float64{queueing.UnknownCount}, cell(last)+1)
	for _, s := range h.Samples {
		to := min(cell(s.Time), len(cells)-1)
		from := min(to, cell(s.Time.Add(-time.Duration(s.Seconds)*time.Second))+1)
		if s.FollowsOutage() {
			from = to
		}
		for i := from; i <= to; i++ {
			cells[i] = max(cells[i], value(s))
		}
	}
	peak = slices.Max(cells)
	bars := []rune("▁▂▃▄▅▆▇█")
	var line strings.Builder
	for _, v := range cells {
		switch {
		case v == 0:
			line.WriteRune(bars[0])
		case v > 0 && v/peak <= 1:
			line.WriteRune(bars[int(math.Ceil(v/peak*float64(len(bars)-1)))])
		default:
			line.WriteRune('·')
		}
	}
	return first.In(zone).Format("15:04 ") + line.String() + last.In(zone).Format(" 15:04"), peak
}
