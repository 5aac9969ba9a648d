package scheduler

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/protocol/rules/schedule"
)

func TestStats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
		minute := func(n int) time.Time { return begin.Add(time.Duration(n) * time.Minute) }
		stored := schedule.Stored{Definition: schedule.Definition{Cron: "*/5 * * * *"}, Since: begin}
		w := newWorld(t, begin, map[string]schedule.Definition{"s": stored.Definition})
		leader := w.leader()
		want := func(when string, now int, sent, skipped int64, next int) (failures int64) {
			t.Helper()
			w.setClock(minute(now))
			time.Sleep(commitTimeout + retryBackoff)
			synctest.Wait()
			got := leader.scheduler.Stats()
			if got.Sent != sent || got.Skipped != skipped {
				t.Errorf("%s: %d sent and %d skipped, want %d and %d", when, got.Sent, got.Skipped, sent, skipped)
			}
			for _, n := range w.nodes {
				ticks := n.scheduler.Stats().Next
				if len(ticks) != 1 || ticks[0].Queue != queueName || ticks[0].Schedule != "s" || !ticks[0].Time.Equal(minute(next)) {
					t.Errorf("%s: node %d has the next ticks %v, want minute %d", when, n.id, ticks, next)
				}
			}
			return got.Failures
		}
		if failures := want("in time", 5, 1, 0, 10); failures != 0 {
			t.Errorf("%d failures without a fault", failures)
		}
		w.change(func() { w.blocked = "no right" })
		if want("without the right", 42, 1, 0, 10) == 0 {
			t.Error("a missing right is no failure")
		}
		w.change(func() { w.blocked = "" })
		want("with the right", 42, 4, 4, 45) // 30, 35 and 40 are sent
		failures := want("after a long gap", 100_002, 7, 4+maxSkipped, 100_005)

		for _, n := range w.nodes {
			w.isolate(n, true)
		}
		if want("without a majority", 100_005, 7, 4+maxSkipped, 100_005) == failures {
			t.Error("a tick that does not commit is no failure")
		}
		stored.Paused = true
		if w.set("s", &stored); len(leader.scheduler.Stats().Next) > 0 {
			t.Error("a paused schedule has a next tick")
		}
	})
}

func TestZoneOfTheBinaryIsLoggedOnce(t *testing.T) {
	var text strings.Builder
	files := t.TempDir()
	if err := os.WriteFile(filepath.Join(files, "Japan"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s := New(Config{ZoneSources: []string{"", "none.zip", files}, Logger: slog.New(slog.NewTextHandler(&text, nil))})
	for _, zone := range []string{"UTC", "Japan", "Cuba", "Cuba"} {
		s.checkZone(zone)
	}
	if strings.Count(text.String(), "zone=") != 1 || !strings.Contains(text.String(), "zone=Cuba") {
		t.Error(text.String())
	}
}
