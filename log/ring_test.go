package log

import (
	"testing"
	"time"

	"balsa/log/batch"
)

// The memory for headers follows the load of the last seconds, however long the log has been in use.
func TestRingFollowsTheLoad(t *testing.T) {
	l, _ := open(t, newMem(t), Config{})
	now := time.Now()
	load := func(rounds, entries int) {
		t.Helper()
		for range rounds {
			for range entries {
				if err := l.Append([]batch.Batch{batch.Build([][]byte{{1}}, 1)}, []Epoch{1}, FlushByCaller); err != nil {
					t.Fatal(err)
				}
			}
			now = now.Add(ringAge)
			if err := l.Tick(now); err != nil {
				t.Fatal(err)
			}
			if oldest := l.LastIndex() - Index(min(entries, ringMax)) + 1; !l.ring.has(oldest) || !l.ring.has(l.LastIndex()) {
				t.Fatalf("the ring lacks some of the last %d entries", entries)
			}
		}
	}
	for _, c := range []struct{ rounds, entries, slots int }{
		{100, 10, 32},
		{2, ringMax, ringMax},
		{3, 10, 64},
		{3, 1, 16},
	} {
		if load(c.rounds, c.entries); len(l.ring.slots) > c.slots {
			t.Errorf("%+v: the ring has %d slots", c, len(l.ring.slots))
		}
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
}
