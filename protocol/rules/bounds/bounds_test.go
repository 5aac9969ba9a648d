package bounds

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/kafkaerr"
)

func TestRoomForEachUser(t *testing.T) {
	for _, test := range []struct {
		name string
		held map[string]int64
		user string
		room int64
	}{
		{"alone", nil, "a", 500},
		{"without users", nil, "", 600},
		{"at the limit", map[string]int64{"a": 500}, "a", 0},
		{"beside a user at the limit", map[string]int64{"a": 500}, "b", 84},
		{"beside two", map[string]int64{"a": 500, "b": 84}, "c", 14},
		{"beside a user far beyond the limit", map[string]int64{"a": 9000}, "b", 84},
		{"beyond the limit", map[string]int64{"a": 9000}, "a", 0},
		{"beside an administrator with everything", map[string]int64{"": 600}, "a", 84},
	} {
		l := (*Guard)(nil).Ledger(Schedules)
		for user, n := range test.held {
			l.Add(user, n)
		}
		l.SetLimit(600)
		if !l.Fits(test.user, test.room) || !l.Fits(test.user, -1) {
			t.Errorf("%s: no room for %d", test.name, test.room)
		}
		if err := l.Take(test.user, test.room+1); !errors.Is(err, kerr.PolicyViolation) ||
			!errors.Is(err, kafkaerr.AtLimit) {
			t.Errorf("%s: %d more: %v", test.name, test.room+1, err)
		}
	}
}

func TestNeverFits(t *testing.T) {
	l := (*Guard)(nil).Ledger(Schedules)
	l.SetLimit(600)
	l.Add("b", 500)
	for user, most := range map[string]int64{"a": 500, "b": 500, "": 600} {
		if l.NeverFits(user, most) || !l.NeverFits(user, most+1) {
			t.Errorf("the largest amount for %q is not %d", user, most)
		}
	}
}

func TestAccountChangesItsUser(t *testing.T) {
	l := (*Guard)(nil).Ledger(Schedules)
	a := l.Open("a")
	a.Add(3)
	a.Assign("b")
	if a.Set(7); l.Held("a") != 0 || l.Held("b") != 7 {
		t.Errorf("held: %v", l.held)
	}
	if a.Close(); len(l.held) != 0 || l.all != 0 {
		t.Errorf("held after the end: %v, in all %d", l.held, l.all)
	}
}

func TestRefusalsAreReported(t *testing.T) {
	var logged bytes.Buffer
	now := time.Unix(1000, 0)
	logger := slog.New(slog.NewTextHandler(&logged, nil))
	g := New(Config{Percent: 1, Now: func() time.Time { return now }, Logger: logger})
	const want = "The limit on schedules in the cluster is reached: 120, of which this user may have 100. " +
		"Delete schedules that are not needed. An administrator can raise limits-percent."
	for range 3 {
		if err := g.Ledger(Schedules).Check("User:a", 101); err == nil || err.Error() != want {
			t.Fatal(err)
		}
	}
	if got := g.Reached(); len(got) != 1 || got[0].User != "User:a" || got[0].Refused != 3 || got[0].Reason != want {
		t.Errorf("reached: %+v", got)
	}
	if strings.Count(logged.String(), "User:a") != 1 {
		t.Errorf("want one line in the log:\n%s", logged.String())
	}
	for i := range 2 * maxReached {
		_ = g.Ledger(Schedules).Check(fmt.Sprint(i), 101)
	}
	if n := len(g.Reached()); n != maxReached+1 {
		t.Errorf("%d are remembered", n)
	}
	if now = now.Add(remembered); g.Reached() != nil {
		t.Errorf("still reached: %+v", g.Reached())
	}
}

func TestTally(t *testing.T) {
	state, counts, now := int64(0), 0, time.Unix(1000, 0)
	tally := (*Guard)(nil).Tally(Schedules, func(add func(string, int64)) {
		counts++
		add("a", state)
	})
	take := func(what string, n int64, fits bool, wantCounts int) (written func()) {
		t.Helper()
		written, err := tally.Take(now, "a", n)
		if (err == nil) != fits || counts != wantCounts {
			t.Fatalf("%s: %v after %d counts", what, err, counts)
		}
		return written
	}
	written := take("the first", 9000, true, 1)
	now = now.Add(recountAtLimit)
	take("while the first is being written", 2000, false, 2)
	state = 8000
	written()
	take("the estimate was too high", 2000, true, 3)()
	state = 10_000
	take("at the limit", 1, false, 4)
	take("again at once", 1, false, 4)
	state, now = 0, now.Add(recountAtLimit)
	take("after a deletion", 1, true, 5)
}

// The table in the manual has each limit with its numbers.
func TestManual(t *testing.T) {
	page, err := os.ReadFile("../../../docs/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.ReplaceAll(string(page), ",", "")
	for k := range Kinds() {
		b := k.Bound()
		all, one := k.Amount(b.All), k.Amount(ForOne(b.All))
		if b.Setting != "" {
			all, one = "`"+b.Setting+"`", "five sixths"
		}
		if b.Undivided {
			one = "all"
		}
		row := fmt.Sprintf("\n| %s | %s | %s |", k, all, one)
		if b.Name == "" || b.Remedy == "" || !strings.Contains(text, strings.ReplaceAll(row, ",", "")) {
			t.Errorf("docs/configuration.md lacks the row%s", row)
		}
	}
}
