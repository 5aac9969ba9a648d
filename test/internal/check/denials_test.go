package check

import (
	"testing"
	"time"

	"balsa/test/internal/history"
)

func TestDenials(t *testing.T) {
	for name, c := range map[string]struct {
		outcome history.Outcome
		id      string
		asked   time.Duration
		want    int
	}{
		"after the creation":        {history.OK, "a", 3, 1},
		"during the creation":       {history.OK, "a", 1, 0},
		"creation without a result": {history.Unknown, "a", 3, 0},
		"of something else":         {history.OK, "b", 3, 0},
	} {
		var r Report
		Denials([]*history.Event{
			{Op: history.Create, ID: "a", End: 2, Outcome: c.outcome},
			{Op: history.Deny, ID: c.id, Begin: c.asked, End: 4, Outcome: history.OK},
		}, &r)
		if len(r) != c.want {
			t.Errorf("%s: got %v, want %d violations", name, r, c.want)
		}
	}
}
