package human

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Direction says on which side of now a time lies if its text does not tell: 1h, or 10:00.
type Direction int

// The directions.
const (
	Past   Direction = -1 // where a reader starts
	Future Direction = 1  // when a message is delivered
)

// Time reads a point in time:
//
//   - a date with or without a time of day: 2026-01-31, 2026-01-31 08:00, or RFC 3339;
//   - a time of day, 08:00, which is the last or the next one;
//   - a distance from now: 1h, -1h, "3 h 20 min ago", +1h, "in 1h";
//   - now, today, yesterday and tomorrow, the last three with an optional time of day;
//   - seconds, milliseconds, microseconds or nanoseconds since 1970, told apart by their digits.
//
// A zone is an offset, Z or UTC. A time without one is in the zone of now.
func Time(text string, now time.Time, direction Direction) (time.Time, error) {
	rest := strings.Join(strings.Fields(text), " ")
	rest = described.ReplaceAllString(rest, "$1")
	if at, ok := onCalendar(strings.ToUpper(rest), now, direction); ok {
		return at, nil
	}
	if at, ok := sinceEpoch(rest); ok {
		return at, nil
	}
	rest, direction = cutDirection(rest, direction)
	if err := CheckCapitalM(rest); err != nil {
		return time.Time{}, err
	}
	if d, err := Duration(rest); err == nil && d >= 0 && rest != "0" {
		return now.Add(time.Duration(direction) * d), nil
	}
	return time.Time{}, fmt.Errorf("%q is not a time such as 2026-01-31 08:00, 08:00, 1h or 2026-01-31T08:00:00Z", text)
}

// described matches the end of a text of [Describe]: the zone, and the distance from then.
var described = regexp.MustCompile(`([+-]\d\d:\d\d) \((?:now|in \w+|\w+ ago)\)$`)

// cutDirection removes the sign or the word that gives a duration its direction.
func cutDirection(text string, usual Direction) (string, Direction) {
	switch lower := strings.ToLower(text); {
	case strings.HasSuffix(lower, "ago"):
		return strings.TrimPrefix(text[:len(text)-len("ago")], "-"), Past
	case strings.HasPrefix(text, "-"):
		return text[1:], Past
	case strings.HasPrefix(text, "+"):
		return text[1:], Future
	case strings.HasPrefix(lower, "in "):
		return text[len("in "):], Future
	}
	return text, usual
}

// epochNumber matches a Unix time since 2001, with up to nine digits below the second. Numbers of other
// lengths may be offsets, or dates without separators.
var epochNumber = regexp.MustCompile(`^@?(\d{10})(?:\.(\d{1,9})|((?:\d{3}){0,3}))$`)

// sinceEpoch reads a Unix time.
func sinceEpoch(text string) (time.Time, bool) {
	found := epochNumber.FindStringSubmatch(text)
	if found == nil {
		return time.Time{}, false
	}
	seconds, _ := strconv.ParseInt(found[1], 10, 64)
	nanos, _ := strconv.ParseInt((found[2] + found[3] + "000000000")[:9], 10, 64)
	return time.Unix(seconds, nanos), true
}

// onCalendar reads a date, a time of day, or both. text is in upper case.
func onCalendar(text string, now time.Time, direction Direction) (time.Time, bool) {
	text, inUTC := strings.CutSuffix(text, " UTC")
	if inUTC {
		now = now.UTC()
	}
	if text == "NOW" {
		return now, true
	}
	word, rest, _ := strings.Cut(text, " ")
	if days, ok := map[string]int{"YESTERDAY": -1, "TODAY": 0, "TOMORROW": 1}[word]; ok {
		return onDate(strings.TrimSpace(now.AddDate(0, 0, days).Format(time.DateOnly)+" "+rest), now.Location())
	}
	if at, ok := onDate(text, now.Location()); ok {
		return at, true
	}
	at, ok := onDate(now.Format(time.DateOnly)+" "+text, now.Location())
	if ok && at.Compare(now) == -int(direction) {
		at = at.AddDate(0, 0, int(direction))
	}
	return at, ok
}

// onDate reads a date with an optional time of day and zone. Seconds may have a fraction.
func onDate(text string, zone *time.Location) (time.Time, bool) {
	text = strings.NewReplacer("T", " ", " +", "+", " -", "-").Replace(text)
	for _, clock := range []string{"", " 15:04", " 15:04:05"} {
		for _, offset := range []string{"", "Z07:00", "Z0700", "Z07"} {
			if at, err := time.ParseInLocation("2006-1-2"+clock+offset, text, zone); err == nil {
				return at, clock != "" || offset == ""
			}
		}
	}
	return time.Time{}, false
}

// Describe writes a time with its zone and its distance from now, so that a user sees how a text was
// read: "2026-01-31 08:00:00 +01:00 (3h10m ago)".
func Describe(at, now time.Time) string {
	text := at.In(now.Location()).Format("2006-01-02 15:04:05 -07:00")
	distance := at.Sub(now).Round(time.Second)
	switch {
	case distance > 0:
		return text + " (in " + Roughly(distance) + ")"
	case distance < 0:
		return text + " (" + Roughly(distance.Abs()) + " ago)"
	}
	return text + " (now)"
}
