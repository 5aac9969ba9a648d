package schedule

import (
	"strings"
	"testing"
	"time"
)

// Items that change nothing cost nothing, also in a line that an earlier release has stored.
func TestNeedlessItems(t *testing.T) {
	for _, test := range []struct {
		line  string
		items int
		next  string
	}{
		{"0 0 " + strings.Repeat("31W,", 250) + "30W,L-29 2 4#5,4#5", 1, "2052-02-29"},
		{"0 0 29W,29W,L-28 2 *", 2, "2028-02-01"},
		{"0 0 31W,L-30 2,3 *", 2, "2027-03-01"},
		{"0 0 1-31,1W,2W,L 2 *", 0, "2027-02-01"},
	} {
		c, err := NewCalendar(test.line, "Europe/Berlin")
		if err != nil {
			t.Fatal(err)
		}
		items := len(c.line.DomConstraints) + len(c.line.DowConstraints)
		next := c.Next(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)).In(c.Zone()).Format(time.DateOnly)
		if items != test.items || next != test.next {
			t.Errorf("%.30s: %d items, next on %s", test.line, items, next)
		}
	}
}

func TestLongLine(t *testing.T) {
	line := "0 0 1 1" + strings.Repeat(" ", maxLine-8) + "*"
	if err := (&Definition{Cron: line}).Check(); err != nil {
		t.Error(err)
	}
	if err := (&Definition{Cron: line + " "}).Check(); err == nil || !strings.Contains(err.Error(), "the limit is 512") {
		t.Errorf("one byte too many: %v", err)
	}
}
