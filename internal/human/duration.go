// Package human reads times, durations, sizes and numbers as people type them. Commands, settings
// and the web console all use it, so a text means the same at every front end.
//
// A text with two likely meanings is refused. Each error quotes the text and shows a valid one.
package human

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Day is 24 hours, also when DST begins or ends.
const Day = 24 * time.Hour

var (
	// durationPart matches one part of a duration, such as the 12h of 1d12h.
	durationPart = regexp.MustCompile(`^(\d+(?:\.\d*)?|\.\d+)\s*([a-zµμ]+)\s*`)
	// isoDuration matches ISO 8601 without months and years, as Kafka's tools write it: P1DT12H.
	isoDuration = regexp.MustCompile(`^p((?:[\d.]+[wd])*)(?:t((?:[\d.]+[hms])+))?$`)
	// capitalM matches a number of months, minutes or millions.
	capitalM = regexp.MustCompile(`^([\d.]*)\s*M$`)
)

// unitOf returns the length of a unit, or 0 for an unknown word.
func unitOf(word string) time.Duration {
	switch word {
	case "ns", "us", "µs", "μs", "ms", "s", "m", "h":
		unit, _ := time.ParseDuration("1" + word)
		return unit
	case "millisecond", "milliseconds":
		return time.Millisecond
	case "sec", "secs", "second", "seconds":
		return time.Second
	case "min", "mins", "minute", "minutes":
		return time.Minute
	case "hr", "hrs", "hour", "hours":
		return time.Hour
	case "d", "day", "days":
		return Day
	case "w", "week", "weeks":
		return 7 * Day
	case "y", "yr", "yrs", "year", "years":
		return 365 * Day
	}
	return 0
}

// Duration reads a duration: 500ms, 1h30m, 7d, "2 weeks", -1h or PT5M. A year (1y) has 365 days.
// A number without a unit is refused, except 0, because everyone guesses another unit.
func Duration(text string) (time.Duration, error) {
	rest, negative := strings.CutPrefix(strings.ToLower(strings.TrimSpace(text)), "-")
	if rest == "0" {
		return 0, nil
	}
	if _, err := strconv.ParseFloat(rest, 64); err == nil {
		return 0, fmt.Errorf("%q needs a unit, for example %ss", text, text)
	}
	if iso := isoDuration.FindStringSubmatch(rest); iso != nil {
		rest = iso[1] + iso[2]
	}
	total := 0.0
	for first := true; first || rest != ""; first = false {
		part := durationPart.FindStringSubmatch(rest)
		if part == nil || unitOf(part[2]) == 0 {
			return 0, fmt.Errorf("%q is not a duration such as 500ms, 30s, 12h or 7d", text)
		}
		count, _ := strconv.ParseFloat(part[1], 64)
		total += count * float64(unitOf(part[2]))
		rest = rest[len(part[0]):]
	}
	if total >= math.MaxInt64 {
		return 0, fmt.Errorf("%q is too long", text)
	}
	if negative {
		total = -total
	}
	return time.Duration(total), nil
}

// Age is [Duration], but refuses 1M: a user who means a month would lose all data after a minute. It reads
// every flag, and each setting after which data is deleted or skipped.
func Age(text string) (time.Duration, error) {
	if err := CheckCapitalM(text); err != nil {
		return 0, err
	}
	return Duration(text)
}

// CheckCapitalM refuses a duration such as 1M, which may be meant as months.
func CheckCapitalM(text string) error {
	found := capitalM.FindStringSubmatch(strings.TrimPrefix(strings.TrimSpace(text), "-"))
	if found == nil {
		return nil
	}
	count, _ := strconv.ParseFloat(cmp.Or(found[1], "1"), 64)
	return fmt.Errorf("%q could be minutes or months: write %gm or %gd", text, count, count*30)
}

// Millis reads a number of milliseconds, or an [Age] with its unit.
func Millis(text string) (int64, error) {
	if n, err := Number(text); err == nil {
		return n, nil
	}
	if err := CheckCapitalM(text); err != nil {
		return 0, err
	}
	d, err := Duration(text)
	if err != nil {
		return 0, fmt.Errorf("%q must be milliseconds or a duration such as 12h or 7d", text)
	}
	return d.Milliseconds(), nil
}

// Words writes a duration exactly, in words that [Duration] reads: "7 days", "1 hour 30 minutes".
// Fractions of a millisecond are left out.
func Words(d time.Duration) string {
	var words []string
	for _, name := range []string{"day", "hour", "minute", "second", "millisecond"} {
		switch count := d.Abs() / unitOf(name); {
		case count == 1:
			words = append(words, "1 "+name)
		case count > 1:
			words = append(words, fmt.Sprintf("%d %ss", count, name))
		}
		d %= unitOf(name)
	}
	if len(words) == 0 {
		return "0 seconds"
	}
	return strings.Join(words, " ")
}

// Roughly writes a duration in its two largest units, such as 2d2h.
func Roughly(d time.Duration) string {
	switch d = d.Truncate(time.Second); {
	case d >= Day:
		return fmt.Sprintf("%dd%dh", d/Day, d%Day/time.Hour)
	case d >= time.Hour:
		return fmt.Sprintf("%dh%dm", d/time.Hour, d%time.Hour/time.Minute)
	default:
		return d.String()
	}
}
