package human

import (
	"testing"
	"time"
	_ "time/tzdata"
)

func TestDurations(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"30s": 30 * time.Second, "7d": 168 * time.Hour, "1d12h": 36 * time.Hour, "0": 0, "0s": 0, "1.5h": 90 * time.Minute,
		"7 days": 168 * time.Hour, "2 Weeks": 336 * time.Hour, "1h 30min": 90 * time.Minute, "500MS": 500 * time.Millisecond,
		" 5m ": 5 * time.Minute, "-1h": -time.Hour, "365d": 8760 * time.Hour, "5M": 5 * time.Minute, "PT1H30M": 90 * time.Minute, "P2D": 2 * Day,
	} {
		if got, err := Duration(text); err != nil || got != want {
			t.Errorf("%q is %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "d", "7", "1.5", "1d-1h", "7 dogs", "99999999999d", "1h30", "--1s", "1,5h", "P1M", "P", "1 month"} {
		if got, err := Duration(text); err == nil {
			t.Errorf("%q is %v", text, got)
		}
	}
}

func TestRoughly(t *testing.T) {
	for d, want := range map[time.Duration]string{
		12*time.Second + 400*time.Millisecond: "12s", 90 * time.Second: "1m30s", 90 * time.Minute: "1h30m", 50 * time.Hour: "2d2h",
	} {
		if got := Roughly(d); got != want {
			t.Errorf("%v is roughly %s, want %s", d, got, want)
		}
	}
}

func TestSizes(t *testing.T) {
	for text, want := range map[string]int64{
		"1048576": 1 << 20, "1_000": 1000, "-1": -1, "0": 0, "1MiB": 1 << 20, "1 GiB": 1 << 30, "64kb": 64_000, "10GB": 10_000_000_000,
		"1.5MiB": 3 << 19, "512B": 512, "1,000,000": 1_000_000, "1,024.5kB": 1_024_500,
	} {
		if got, err := Size(text); err != nil || got != want {
			t.Errorf("%q is %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "much", "-1MiB", "99999999EiB", "1,5MB,", "1,5GB", "1,50", "1.500,5GB"} {
		if got, err := Size(text); err == nil {
			t.Errorf("%q is %d", text, got)
		}
	}
}

func TestCapitalMNeverDeletesAfterAMinute(t *testing.T) {
	for _, text := range []string{"1M", "6 M", "-1M", "1.5M"} {
		_, age := Age(text)
		_, millis := Millis(text)
		_, at := Time(text, time.Now(), Past)
		if age == nil || millis == nil || at == nil {
			t.Errorf("%q: as an age %v, as milliseconds %v, as a time %v; want three errors", text, age, millis, at)
		}
	}
	if got, err := Millis("1H30M"); err != nil || got != 5_400_000 {
		t.Errorf("1H30M is %d, %v", got, err)
	}
}

func TestWordsAreReadBack(t *testing.T) {
	for want, d := range map[string]time.Duration{
		"7 days": 7 * Day, "1 hour 30 minutes": 90 * time.Minute, "0 seconds": 0, "1 second 5 milliseconds": 1005 * time.Millisecond,
	} {
		if read, err := Duration(Words(d)); Words(d) != want || read != d || err != nil {
			t.Errorf("%v is %q, and read back %v, %v", d, Words(d), read, err)
		}
	}
}

func berlinNoon(t testing.TB) time.Time {
	t.Helper()
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	return time.Date(2026, 12, 22, 12, 0, 0, 0, berlin)
}

func TestTimes(t *testing.T) {
	now := berlinNoon(t)
	ten := now.Add(-2 * time.Hour)
	for want, texts := range map[time.Time][]string{
		ten: {
			"2026-12-22T10:00:00+01:00", "2026-12-22t09:00:00z", "2026-12-22 10:00", "2026-12-22T10:00", "2026-12-22  10:00:00",
			"2026-12-22 10:00:00.000", "2026-12-22 10:00:00,000", "2026-12-22 09:00 UTC", "2026-12-22 04:00 -05:00",
			"2026-12-22 14:30:00 +0530", "2026-12-22 10:00:00+01", "10:00", "10:00:00.000", "9:00 utc", "today 10:00",
			"2h", "-2h", "2 hours ago", "1 h 60 min ago", "PT2H",
			"1797930000", "@1797930000", "1797930000.000", "1797930000000", "1797930000000000", "1797930000000000000",
			"2026-12-22 10:00:00 +01:00", Describe(ten, now),
		},
		now:                      {"now", "12:00", "0s"},
		now.Add(-12 * time.Hour): {"2026-12-22", "today"},
		now.Add(-23 * time.Hour): {"13:00", "Yesterday 13:00"},
		now.AddDate(0, 0, -20):   {"2026-12-2 12:00"},
		now.Add(time.Hour):       {"+1h", "in 1 hour"},
	} {
		for _, text := range texts {
			if got, err := Time(text, now, Past); err != nil || !got.Equal(want) {
				t.Errorf("%q is %v, %v; want %v", text, got, err, want)
			}
		}
	}
	for text, want := range map[string]time.Duration{"1h": time.Hour, "13:00": time.Hour, "10:00": 22 * time.Hour, "-1h": -time.Hour} {
		if got, err := Time(text, now, Future); err != nil || got.Sub(now) != want {
			t.Errorf("for a delivery, %q is %v, %v; want in %v", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", "0", "42", "soon", "12/01/2026", "2026-13-01", "25:00", "2026-12-22 10:00 PST", "--1h", "10:00 Asia/Tokyo",
		"20261222", "202612221000", "20261222100000", "2026-12-22-10", "10:00 PM",
	} {
		if got, err := Time(text, now, Past); err == nil {
			t.Errorf("%q is %v", text, got)
		}
	}
}

func TestDescribe(t *testing.T) {
	now := berlinNoon(t)
	for d, want := range map[time.Duration]string{
		-190 * time.Minute: "2026-12-22 08:50:00 +01:00 (3h10m ago)", time.Minute: "2026-12-22 12:01:00 +01:00 (in 1m0s)",
	} {
		if got := Describe(now.Add(d).UTC(), now); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
