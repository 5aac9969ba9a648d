package schedule

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	cron "github.com/netresearch/go-cron"

	"balsa/internal/distinct"
)

// cronFields are those of crontab(5), with its rule that either of two restricted days suffices.
const cronFields = cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow |
	cron.Descriptor | cron.DowOrDom | cron.Extended

// The indexes of two fields in a line, and the number of all.
const dayField, weekdayField, fieldCount = 2, 4, 5

const (
	wantLine = `want minute, hour, day, month and weekday, such as "0 3 * * *"`
	// quartzDays explains why a weekday's number in a line of Quartz or AWS means another day here.
	quartzDays = "Quartz and AWS count Sunday as 1, but here 0 and 7 are Sunday, and 1 is Monday"
)

// field describes a field of a cron line.
type field struct {
	name         string
	first, count int // of its values
	want         string
}

func fieldAt(i int) field {
	return [fieldCount]field{
		{"minute", 0, 60, `0 to 59, such as "0,30", "10-20" or "*/5"; a step begins anew in each hour`},
		{"hour", 0, 24, `0 to 23, such as "6,18", "8-17" or "*/2"; a step begins anew on each day`},
		{"day of the month", 1, 31, `1 to 31, such as "1,15" or "1-7"; or L, L-3, LW or 15W`},
		{"month", 1, 12, `1 to 12 or JAN to DEC, such as "1,7", "JUN-AUG" or "*/3"`},
		{"weekday", 0, 7, `SUN to SAT, or 0 to 7 from Sunday to Sunday; ` +
			`MON#1 is a month's first Monday, FRI#L its last Friday`},
	}[i]
}

var (
	// typo matches two mistakes in a field that the library accepts. One is an empty item in a list:
	// with only a comma as the minute, it tries every minute of searchYears. The other is "*-5", read
	// as "*".
	typo = regexp.MustCompile(`^,|,,|,$|[*?]-`)
	// longName matches the full names of months and weekdays.
	longName = regexp.MustCompile(`(?i)\b((sun|mon|tues|wednes|thurs|fri|satur)day|january|february|` +
		`march|april|june|july|august|september|october|november|december)\b`)
	// stepped matches an item with a step, and gives its first value, its last value and the step.
	stepped = regexp.MustCompile(`^(\w+|[*?])(?:-(\w+))?/(\d{1,2})$`)
	// ranged matches a range or an item with a step, and gives its first value, its last value and "/step".
	ranged = regexp.MustCompile(`^(\w+)(?:-(\w+))?(/\d+)?$`)
	// numberedDay matches a weekday field that names a day by its number.
	numberedDay = regexp.MustCompile(`(^|[,-])\d`)
)

func parseLine(line string) (*cron.SpecSchedule, error) {
	fields := strings.Fields(line)
	plain, _ := rewrite(line)
	switch mistyped := slices.IndexFunc(fields, typo.MatchString); {
	case strings.Contains(line, "TZ="):
		return nil, fmt.Errorf("the time zone is a setting of its own: %s", wantLine)
	case strings.HasPrefix(plain, "@every"):
		return nil, errors.New(`an interval has no fixed times: want a line such as "*/5 * * * *"`)
	case strings.HasPrefix(line, "@"):
	case len(fields) > fieldCount:
		return nil, fmt.Errorf("it has %d fields, not 5: %s, without seconds or a year. Write weekdays as names: %s",
			len(fields), wantLine, quartzDays)
	case len(fields) < fieldCount:
		return nil, fmt.Errorf("it has %d fields, not 5: %s", len(fields), wantLine)
	case mistyped >= 0:
		return nil, fmt.Errorf(`%.40q is no list, range or step: want a field such as "1,15", "1-5" or "*/5"`,
			fields[mistyped])
	}
	parser := cron.MustNewParser(cronFields).WithMaxSearchYears(searchYears)
	parsed, err := parser.Parse(plain)
	if err != nil {
		return nil, explain(parser, fields, err)
	}
	spec, ok := parsed.(*cron.SpecSchedule)
	if ok {
		spec.Location = time.UTC
		simplify(spec)
	}
	if !ok || spec.Next(time.Unix(0, 0).UTC()).IsZero() {
		return nil, fmt.Errorf("it names no day that exists: %s", wantLine)
	}
	return spec, nil
}

// simplify removes the items such as 15W and MON#1 that make no difference. The library tries each
// of them on each day of a search. A remaining day of the month occurs at least in each leap year.
func simplify(spec *cron.SpecSchedule) {
	const everyDay = 1<<32 - 2
	longest := 0 // of the line's months, in days
	for month := time.January; month <= time.December; month++ {
		if spec.Month&(1<<month) != 0 {
			longest = max(longest, time.Date(2000, month+1, 0, 0, 0, 0, 0, time.UTC).Day())
		}
	}
	days, weekdays := distinct.Set[cron.DomConstraint]{}, distinct.Set[cron.DowConstraint]{}
	spec.DomConstraints = slices.DeleteFunc(spec.DomConstraints, func(c cron.DomConstraint) bool {
		never := c.Type == cron.DomNearestWeekday && c.N > longest || c.Type == cron.DomLastOffset && c.N >= longest
		return never || spec.Dom&everyDay == everyDay || !days.Add(c)
	})
	spec.DowConstraints = slices.DeleteFunc(spec.DowConstraints, func(c cron.DowConstraint) bool {
		return !weekdays.Add(c)
	})
}

// explain replaces the library's error by one that names the wrong field and its values.
func explain(parser cron.Parser, fields []string, err error) error {
	if strings.HasPrefix(fields[0], "@") {
		return errors.New("this word is unknown: want @hourly, @daily, @weekly, @monthly or @yearly")
	}
	for i, text := range fields {
		alone := slices.Repeat([]string{"*"}, fieldCount)
		alone[i] = rewriteField(i, text)
		if _, err := parser.Parse(strings.Join(alone, " ")); err != nil {
			return fmt.Errorf("%.40q is no %s: want %s", text, fieldAt(i).name, fieldAt(i).want)
		}
	}
	return fmt.Errorf("%.120s: %s", err.Error(), wantLine)
}

// rewrite returns a line in the words of the library, and whether it had others. The library refuses
// or misreads those.
func rewrite(line string) (plain string, changed bool) {
	line = strings.TrimSpace(line)
	if strings.HasPrefix(line, "@") {
		return strings.ToLower(line), line != strings.ToLower(line)
	}
	fields := strings.Fields(line)
	for i, text := range fields[:min(len(fields), fieldCount)] {
		fields[i] = rewriteField(i, text)
		changed = changed || fields[i] != text
	}
	return strings.Join(fields, " "), changed
}

func rewriteField(i int, text string) string {
	items := strings.Split(longName.ReplaceAllStringFunc(text, func(name string) string { return name[:3] }), ",")
	for n, item := range items {
		parts := stepped.FindStringSubmatch(item)
		if parts == nil {
			continue
		}
		f, first, last := fieldAt(i), parts[1], parts[2]
		step, _ := strconv.Atoi(parts[3])
		switch whole := first == "*" || first == "?"; {
		case i == weekdayField:
			if days := overTheWeekend(first, last, step); days != "" {
				items[n] = days
			}
		case step != f.count: // only such a step is what it seems: "*/90" is not every 90 minutes
		case whole && last == "":
			items[n] = strconv.Itoa(f.first)
		case last == "" || last == strconv.Itoa(f.first+f.count-1):
			items[n] = first
		}
	}
	for n, item := range items {
		items[n] = intoField(i, item)
	}
	return strings.Join(items, ",")
}

// intoField rewrites a range that wraps around just outside its field: the hours 24-6 are 0-6, and
// the days 25-0 are 25-31. The library refuses these, but stored schedules may have them.
func intoField(i int, item string) string {
	parts := ranged.FindStringSubmatch(item)
	if parts == nil || parts[1] == item {
		return item
	}
	f, first, last, step := fieldAt(i), parts[1], parts[2], parts[3]
	highest := f.first + f.count - 1
	if i == weekdayField {
		highest++ // Sunday is also 7
	}
	from, _ := strconv.Atoi(first)
	to, err := strconv.Atoi(cmp.Or(last, strconv.Itoa(highest)))
	if err != nil { // a name
		to = f.first
	}
	switch wrapped := from - highest - 1 + f.first; {
	case to < f.first && from <= highest:
		return fmt.Sprint(first, "-", highest, step)
	case from > highest && wrapped <= to:
		return fmt.Sprint(wrapped, strings.TrimPrefix(item, first))
	}
	return item
}

// overTheWeekend lists the days of a range such as FRI-MON/2, or returns "" for other ranges. The
// library would refuse a step that is as long as the range.
func overTheWeekend(first, last string, step int) string {
	from, to := weekdayOf(first), weekdayOf(last)
	if to < 0 || from <= to || step < 2 {
		return ""
	}
	var days []string
	for day := from; day <= to+7; day += step {
		days = append(days, strconv.Itoa(day%7))
	}
	return strings.Join(days, ",")
}

// weekdayOf returns the number of a weekday, from 0 to 7, or -1.
func weekdayOf(text string) int {
	for day := range 8 {
		if text == strconv.Itoa(day) || strings.EqualFold(text, time.Weekday(day % 7).String()[:3]) {
			return day
		}
	}
	return -1
}

// Ambiguity returns a warning if a line has "?" as its day and a number as its weekday, or else "".
// Such a line probably comes from Quartz or AWS, where it ticks a day earlier.
func Ambiguity(line string) string {
	fields := strings.Fields(line)
	if len(fields) != fieldCount || fields[dayField] != "?" || !numberedDay.MatchString(fields[weekdayField]) {
		return ""
	}
	spec, err := parseLine(line)
	if err != nil {
		return ""
	}
	var days []string
	for day := range 7 {
		nth := func(c cron.DowConstraint) bool { return c.Weekday == day }
		if spec.Dow&(1<<day) != 0 || slices.ContainsFunc(spec.DowConstraints, nth) {
			days = append(days, time.Weekday(day).String())
		}
	}
	return fmt.Sprintf("weekday %.40s means %s: %s. A name such as MON is the same day in both",
		fields[weekdayField], strings.Join(days, ", "), quartzDays)
}
