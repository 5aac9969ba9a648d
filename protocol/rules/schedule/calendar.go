package schedule

import (
	"fmt"
	"path"
	"sort"
	"strings"
	"time"
	_ "time/tzdata" // for a host without zone files

	cron "github.com/netresearch/go-cron"
)

// Grace is how late a tick may be and is still sent in any case. See Calendar.Due.
const Grace = 10 * time.Minute

const (
	// searchYears is longer than the longest pause of a cron line: February has five Fridays once
	// in 40 years at worst.
	searchYears = 50
	allHours    = 1<<24 - 1
)

// Calendar computes the ticks of a cron line in a time zone. Ticks are whole minutes.
//
// When the zone's clocks change, a line with all 24 hours follows elapsed time. For other lines, the
// skipped times give one tick at the end of the gap, and a repeated time counts the first time only.
type Calendar struct {
	// line works on wall times, written as UTC. The library's own handling of zones repeats a tick
	// when clocks go back, and knows only gaps of one hour.
	line *cron.SpecSchedule
	zone *time.Location
}

// NewCalendar reads a cron line and the IANA name of a zone. An empty zone is UTC.
func NewCalendar(line, zone string) (Calendar, error) {
	spec, err := parseLine(strings.TrimSpace(line))
	if err != nil {
		return Calendar{}, fmt.Errorf("cron line %.80q: %w", line, err)
	}
	// All nodes must read the name alike. Names in lower case, such as localtime, are files that differ
	// between nodes. A name such as Europe//Berlin works only on a node with zone files.
	if zone == "" || strings.EqualFold(zone, "UTC") {
		zone = "UTC"
	}
	location, err := time.LoadLocation(zone)
	if err != nil || zone == "Local" || zone[0] < 'A' || zone[0] > 'Z' || zone != path.Clean(zone) {
		return Calendar{}, fmt.Errorf("time zone %.80q is unknown: want a name such as Europe/Berlin or UTC", zone)
	}
	return Calendar{spec, location}, nil
}

// Zone returns the calendar's time zone.
func (c Calendar) Zone() *time.Location { return c.zone }

// Next returns the first tick after t, in UTC. It is the zero time if there is none.
func (c Calendar) Next(t time.Time) time.Time {
	elapsed := c.line.Hour&allHours == allHours
	var wall, searched time.Time // wall is the line's first time after searched
	// Each round searches one period in which the zone's offset does not change. first is the first
	// second that can be the tick.
	for first := t.Unix() + 1; first < t.AddDate(searchYears, 0, 0).Unix(); {
		start, end := c.period(first)
		offset, before := c.offset(first), c.offset(start-1)
		from := first + offset // the first wall time to look at
		if !elapsed && (first == start || from < start+before) {
			// Go on where the last period's wall times ended. That includes a gap, and leaves out
			// repeated times.
			from = start + before
		}
		// A rare tick is many periods away, and one search serves all of them.
		if after := time.Unix(from-1, 0).UTC(); wall.IsZero() || after.Before(searched) || !wall.After(after) {
			wall, searched = c.line.Next(after), after
		}
		if wall.IsZero() {
			break
		}
		if tick := max(wall.Unix()-offset, start); tick < end {
			return time.Unix(tick, 0).UTC()
		}
		first = end
	}
	return time.Time{}
}

// offset returns the seconds by which the zone is ahead of UTC at a second since 1970.
func (c Calendar) offset(second int64) int64 {
	_, offset := time.Unix(second, 0).In(c.zone).Zone()
	return int64(offset)
}

// period returns seconds around the given one in which the offset does not change. end is excluded.
func (c Calendar) period(second int64) (start, end int64) {
	const day = 24 * 3600
	from, to := time.Unix(second, 0).In(c.zone).ZoneBounds()
	switch {
	case to.IsZero():
		return from.Unix(), second + searchYears*366*day
	case to.Unix() <= second: // ZoneBounds ends a leap year one day early
		return from.Unix(), second + day
	}
	return from.Unix(), to.Unix()
}

// Due returns the tick to send at the time now, if all ticks up to done are sent or skipped. ok is
// false if none is due. Of the ticks that are more than Grace late, only the latest is due.
func (c Calendar) Due(done, now time.Time) (tick time.Time, ok bool) {
	tick = c.Next(done)
	if tick.IsZero() || tick.After(now) {
		return time.Time{}, false
	}
	late := now.Add(-Grace)
	if !tick.Before(late) {
		return tick, true
	}
	// Search for the last tick before late: it is the first minute whose next tick is not before late.
	after := func(minutes int) time.Time { return time.Unix(tick.Unix()+60*int64(minutes), 0).UTC() }
	return after(sort.Search(int(late.Unix()-tick.Unix())/60+1, func(minutes int) bool { return !c.Next(after(minutes)).Before(late) })), true
}
