package queue

import (
	"strings"
	"testing"
	"time"
)

func TestLimitsOfAKey(t *testing.T) {
	// lock is a delivery of a message of its own. Times are in milliseconds.
	type lock struct{ sent, received, gaveUp int64 }
	for name, test := range map[string]struct {
		locks  []lock
		killed int64 // a node
		want   Violation
	}{
		"at both limits":                {locks: []lock{{1, 2, 10}, {3, 4, 20}, {5, 11, 20}}},
		"one more in flight":            {locks: []lock{{1, 2, 10}, {3, 4, 20}, {5, 9, 20}}, want: OverLimit},
		"a kill may have ended a lock":  {locks: []lock{{1, 2, 10}, {3, 4, 20}, {8, 9, 20}}, killed: 7},
		"one more within the period":    {locks: []lock{{1, 2, 3}, {4, 5, 6}, {7, 8, 9}, {900, 990, 991}}, killed: 500, want: OverRate},
		"the last may be in the next":   {locks: []lock{{1, 2, 3}, {4, 5, 6}, {7, 8, 9}, {900, 1001, 1002}}},
		"the first may be in the last":  {locks: []lock{{1, 502, 503}, {504, 505, 506}, {507, 508, 509}, {1100, 1101, 1102}}},
		"the period begins at any time": {locks: []lock{{901, 902, 903}, {904, 905, 906}, {1007, 1008, 1009}, {1100, 1101, 1102}}, want: OverRate},
	} {
		t.Run(name, func(t *testing.T) {
			const ms = int64(time.Millisecond)
			c := NewChecker(5, true)
			c.Limits = &Limits{Key: func(Message) string { return "k" }, InFlight: 2, Rate: 3, Period: time.Second}
			c.Given(0, int64(len(test.locks)))
			c.NodeKilled(test.killed * ms)
			for i, l := range test.locks {
				m := Message{Seq: int64(i)}
				c.Entry(i, Entry{Event: Got, Place: m.Place(), Message: &m, Count: 1, Sent: l.sent * ms, At: l.received * ms, Until: (l.sent + 4000) * ms})
				c.Entry(i, Entry{Event: Accept, Place: m.Place(), At: l.gaveUp * ms})
			}
			if err := c.Finish().Err(); (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), string(test.want)) {
				t.Errorf("want %q, got %v", test.want, err)
			}
		})
	}
}

func TestTicks(t *testing.T) {
	minute := func(n int64) time.Time { return time.Unix(60*n, 0) }
	for name, test := range map[string]struct {
		ticks []time.Time
		ok    bool
	}{
		"each once":      {[]time.Time{minute(1), minute(2), minute(3)}, true},
		"one is missing": {[]time.Time{minute(1), minute(3)}, false},
		"one is doubled": {[]time.Time{minute(1), minute(2), minute(3), minute(3)}, false},
	} {
		if err := CheckTicks(test.ticks, minute(1), minute(2)); (err == nil) != test.ok {
			t.Errorf("%s: %v", name, err)
		}
	}
}
