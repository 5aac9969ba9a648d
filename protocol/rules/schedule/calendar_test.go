package schedule

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func at(t testing.TB, text string) time.Time {
	t.Helper()
	parsed, err := time.Parse("2006-01-02 15:04Z07:00", text)
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

func calendar(t testing.TB, line, zone string) Calendar {
	t.Helper()
	c, err := NewCalendar(line, zone)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestNext(t *testing.T) {
	const spring, autumn = "2027-03-28 01:00+01:00", "2027-10-31 01:00+02:00" // an hour or two before the change
	for _, tt := range []struct{ line, zone, after, want string }{
		{"0 3 * * *", "", "2027-01-01 03:00Z", "01-02 03:00+00, 01-03 03:00+00"},
		{"@monthly", "Asia/Tokyo", "2027-01-01 03:00Z", "02-01 00:00+09"},
		{"0 0 13 * FRI", "", "2027-01-07 00:00Z", "01-08 00:00+00, 01-13 00:00+00, 01-15 00:00+00"},
		{"0 0 L * *", "", "2028-02-01 00:00Z", "02-29 00:00+00, 03-31 00:00+00"},
		{"0 9 * * MON#1", "", "2027-01-01 00:00Z", "01-04 09:00+00, 02-01 09:00+00"},
		{"0 0 * * 7", "", "2027-01-01 00:00Z", "01-03 00:00+00"},
		{"0 0 29 2 *", "Europe/Berlin", "2096-03-01 00:00Z", "02-29 00:00+01"},

		{"30 2 * * *", "Europe/Berlin", spring, "03-28 03:00+02, 03-29 02:30+02"},
		{"0,30 2,3 * * *", "Europe/Berlin", spring, "03-28 03:00+02, 03-28 03:30+02, 03-29 02:00+02"},
		{"30 * * * *", "Europe/Berlin", spring, "03-28 01:30+01, 03-28 03:30+02"},
		{"30 2 * * *", "Europe/Berlin", autumn, "10-31 02:30+02, 11-01 02:30+01"},
		{"30 2 * * *", "Europe/Berlin", "2027-10-31 02:10+01:00", "11-01 02:30+01"},
		{"30 * * * *", "Europe/Berlin", autumn, "10-31 01:30+02, 10-31 02:30+02, 10-31 02:30+01, 10-31 03:30+01"},
	} {
		c, tick := calendar(t, tt.line, tt.zone), at(t, tt.after)
		var got []string
		for range strings.Split(tt.want, ", ") {
			tick = c.Next(tick)
			got = append(got, tick.In(c.Zone()).Format("01-02 15:04-07"))
		}
		if strings.Join(got, ", ") != tt.want {
			t.Errorf("%s in %s after %s: %v, want %s", tt.line, tt.zone, tt.after, got, tt.want)
		}
	}
}

// The rule for DST, stated in another way: a line with fixed hours ticks when the latest wall
// time so far passes one of its times. The zones change by 30 minutes, by two hours, at midnight, and
// by a whole day. 2040 is a leap year beyond the tables of all zone files.
func TestNextAgreesWithAWalkThroughTheYear(t *testing.T) {
	const step = 15 * time.Minute
	for zone, year := range map[string]int{
		"Europe/Berlin": 2040, "America/New_York": 2028, "Australia/Lord_Howe": 2027, "Antarctica/Troll": 2027,
		"America/Santiago": 2027, "Africa/Casablanca": 2027, "Asia/Kathmandu": 2027, "Pacific/Apia": 2011,
	} {
		for line, matches := range map[string]func(wall time.Time) bool{
			"15 2 * * *":    func(w time.Time) bool { return w.Hour() == 2 && w.Minute() == 15 },
			"0 0 * * 0":     func(w time.Time) bool { return w.Hour() == 0 && w.Minute() == 0 && w.Weekday() == 0 },
			"45 1,23 * * *": func(w time.Time) bool { return w.Hour()%22 == 1 && w.Minute() == 45 },
			"0 */2 * * *":   func(w time.Time) bool { return w.Hour()%2 == 0 && w.Minute() == 0 },
			"30 * * * *":    func(w time.Time) bool { return w.Minute() == 30 },
		} {
			c, from := calendar(t, line, zone), time.Date(year, 1, 5, 0, 0, 0, 0, time.UTC)
			wall := func(t time.Time) time.Time { return t.Add(time.Duration(c.offset(t.Unix())) * time.Second) }
			latest, last := wall(from), from
			for now := from.Add(step); now.Before(from.AddDate(1, 0, 0)); now = now.Add(step) {
				ticks := false
				for latest.Before(wall(now)) {
					latest = latest.Add(step)
					ticks = ticks || matches(latest)
				}
				if strings.Fields(line)[1] == "*" {
					ticks = matches(wall(now))
				}
				if !ticks {
					continue
				}
				if a, b := c.Next(last), c.Next(now.Add(-time.Second)); !a.Equal(now) || !b.Equal(now) {
					t.Fatalf("%s in %s after %v: %v and %v, want %v", line, zone, last, a, b, now)
				}
				last = now
			}
		}
	}
}

func TestMissedTicks(t *testing.T) {
	for _, tt := range []struct {
		line, done, now string
		want            []string
	}{
		{"0 3 * * *", "2027-01-01 03:00Z", "2027-01-02 02:59Z", nil},
		{"0 3 * * *", "2027-01-01 03:00Z", "2027-01-02 03:00Z", []string{"01-02 03:00"}},
		{"0 3 * * *", "2027-01-01 03:00Z", "2027-01-09 12:00Z", []string{"01-09 03:00"}},
		{"0 3 * * *", "2027-01-01 03:00Z", "2026-06-01 12:00Z", nil}, // the clock was set back
		{"*/5 * * * *", "2027-01-01 03:00Z", "2027-01-01 03:15Z", []string{"01-01 03:05", "01-01 03:10", "01-01 03:15"}},
		{"*/5 * * * *", "2027-01-01 03:00Z", "2029-05-01 12:00Z", []string{"05-01 11:45", "05-01 11:50", "05-01 11:55", "05-01 12:00"}},
		{"* * * 1 *", "2027-01-01 03:00Z", "2027-12-01 12:00Z", []string{"01-31 23:59"}},
	} {
		c, now := calendar(t, tt.line, ""), at(t, tt.now)
		var got []string
		for tick, ok := c.Due(at(t, tt.done), now); ok; tick, ok = c.Due(tick, now) {
			got = append(got, tick.Format("01-02 15:04"))
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s from %s to %s: %v, want %v", tt.line, tt.done, tt.now, got, tt.want)
		}
	}
}

func TestMistakesAreNamed(t *testing.T) {
	for _, line := range []string{
		"", "0 3 * *", "0 0 3 * * *", "61 3 * * *", "0 3 * * funday", "*/0 * * * *", "0 0 30 2 *", "@every 5m", "@often",
		"@manual", "TZ=UTC 0 3 * *",
	} {
		if _, err := NewCalendar(line, ""); err == nil || !strings.Contains(err.Error(), `cron line "`+line+`"`) {
			t.Errorf("%q: %v", line, err)
		}
	}
	for _, zone := range []string{"Europe/Bärlin", "Local", "localtime", "+01:00", "Europe", "Europe//Berlin", "Europe/./Berlin"} {
		if _, err := NewCalendar("@daily", zone); err == nil || !strings.Contains(err.Error(), `time zone "`+zone+`"`) {
			t.Errorf("%q: %v", zone, err)
		}
	}
}

func TestTyposAreRefusedBeforeAnySearch(t *testing.T) {
	for line, field := range map[string]string{
		", * * * *": ",", "0 0 , * MON": ",", "1,,2 * * * *": "1,,2", "0 3, * * *": "3,", "*-5 * * * *": "*-5", "0 0 1,?-5 * *": "1,?-5",
	} {
		if _, err := NewCalendar(line, ""); err == nil || !strings.Contains(err.Error(), `"`+field+`" is no list`) {
			t.Errorf("%q: %v", line, err)
		}
	}
}

func FuzzCalendar(f *testing.F) {
	for _, line := range []string{"0 3 * * *", "*/7 22-2 L-3 jan,JUL FRI#L", "@weekly", "0 0 15W * ?"} {
		f.Add(line, uint32(1_800_000_000))
	}
	f.Fuzz(func(t *testing.T, line string, second uint32) {
		c, err := NewCalendar(line, "Europe/Berlin")
		if after := time.Unix(int64(second), 0); err == nil && (!c.Next(after).After(after) || c.Next(after).Second() != 0) {
			t.Errorf("%q after %v: %v", line, after, c.Next(after))
		}
	})
}
