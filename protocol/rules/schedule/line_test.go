package schedule

import (
	"strings"
	"testing"
	"time"
)

func TestSpellings(t *testing.T) {
	for line, same := range map[string]string{
		"*/60 * * * *": "0 * * * *", "5/60,0-59/60 */24 * * *": "0,5 0 * * *", "0 0 1 */12 *": "@yearly", "@DAILY": "@daily",
		"0 0 * * Sunday": "@weekly", "0 0 * june-August monday#1": "0 0 * 6-8 1#1", "0 0 * * FRI-MON/2": "0 0 * * FRI,SUN",
		"0 0 * * 6-3/2": "0 0 * * SAT,MON,WED", "0 0 * * FRI-SUN/2": "0 0 * * FRI,SUN", "0 0 * * MON-FRI/2": "0 0 * * 1,3,5",
		"0 0 */1 * MON": "0 0 * * MON", "0 0 ? * 2": "0 0 * * TUE",
		"0 24-6 * * *": "0 0-6 * * *", "0 25/3 * * *": "0 1/3 * * *", "0 0 25-0/2 JUN-0 *": "0 0 25-31/2 6-12 *",
		"0 0 * 13-FEB 8-2": "0 0 * 1,2 0-2",
	} {
		got, want, tick := calendar(t, line, "utc"), calendar(t, same, ""), time.Unix(0, 0)
		for range 30 {
			if !got.Next(tick).Equal(want.Next(tick)) {
				t.Fatalf("%s after %v: %v, want %v", line, tick, got.Next(tick), want.Next(tick))
			}
			tick = want.Next(tick)
		}
	}
}

func TestRefusalNamesTheField(t *testing.T) {
	for line, want := range map[string]string{
		"0 9 * * 5L": "FRI#L its last Friday", "*/90 * * * *": `"*/90" is no minute`, "0 24 * * *": "no hour: want 0 to 23",
		"0 0 32 * *": "no day of the month", "*/60 0 1 Mai *": `"Mai" is no month`, "0 9 ? * 2 *": "count Sunday as 1",
		"@often": "want @hourly", "61/60 * * * *": "no minute", "0 30-2 * * *": "no hour",
	} {
		if _, err := NewCalendar(line, ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", line, err, want)
		}
	}
}

func TestAmbiguity(t *testing.T) {
	for line, want := range map[string]string{
		"0 9 ? * 2": "means Tuesday:", "0 9 ? * 6#3": "means Saturday:", "0 9 ? * 1,7": "means Sunday, Monday:",
		"0 9 ? * MON#2": "", "0 9 * * 2": "", "0 9 1 * ?": "", "0 9 ? * */2": "", "0 9 ? * 9": "", "@daily": "",
	} {
		if got := Ambiguity(line); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}
