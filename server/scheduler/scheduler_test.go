package scheduler

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/protocol/rules/schedule"
)

// ticksOf2027 returns the ids of the messages of TestEachTickOnceInAYear, by their second. It does not
// use a calendar. Berlin's clocks change on 28 March and 31 October, at 01:00 UTC.
func ticksOf2027() map[int64][]string {
	ticks := map[int64][]string{}
	add := func(name string, at time.Time) {
		ticks[at.Unix()] = append(ticks[at.Unix()], tickID(name, at))
	}
	date := func(month time.Month, day, hour, minute int) time.Time {
		return time.Date(2027, month, day, hour, minute, 0, 0, time.UTC)
	}
	for i := range 23 {
		add("hourly", date(3, 27, 23+i, 30))
	}
	for i := range 25 {
		add("hourly", date(10, 30, 22+i, 30))
	}
	for i := range 24 {
		add("hourly", date(3, 30, 22+i, 30))
		add("hourly", date(10, 27, 22+i, 30))
	}
	for day := date(1, 1, 0, 0); day.Year() == 2027; day = day.AddDate(0, 0, 1) {
		switch {
		case day.Equal(date(3, 28, 0, 0)): // 02:30 does not exist
			add("nightly", day.Add(time.Hour))
		case day.After(date(3, 28, 0, 0)) && !day.After(date(10, 31, 0, 0)):
			add("nightly", day.Add(30*time.Minute))
		default:
			add("nightly", day.Add(90*time.Minute))
		}
	}
	add("twice", date(1, 1, 12, 0))
	add("twice", date(7, 1, 12, 0))
	return ticks
}

// mishap sets the clock to a tick, and makes something go wrong. It may return ids that it has worked
// off.
type mishap struct {
	name string
	run  func(w *world, leader *node, tick time.Time) []string
}

func mishaps() []mishap {
	return []mishap{
		{"the leader dies before the proposal", func(w *world, leader *node, tick time.Time) []string {
			w.kill(leader)
			w.setClock(tick)
			return nil
		}},
		{"the leader dies with the only copy", func(w *world, leader *node, tick time.Time) []string {
			w.isolate(leader, true)
			w.setClock(tick)
			w.wantUncommitted(leader, true)
			w.kill(leader)
			return nil
		}},
		{"the leader dies before it hears that the followers have the tick", func(w *world, leader *node, tick time.Time) []string {
			w.change(func() { leader.deaf, w.now = true, tick })
			w.wantUncommitted(leader, true)
			w.kill(leader)
			return nil
		}},
		{"the leader dies after the commit", func(w *world, leader *node, tick time.Time) []string {
			w.setClock(tick)
			w.wantUncommitted(leader, false)
			w.kill(leader)
			return nil
		}},
		{"a leader that is cut off lives on beside its successor", func(w *world, leader *node, tick time.Time) []string {
			w.isolate(leader, true)
			w.setClock(tick)
			w.wantUncommitted(leader, true)
			w.leader()
			w.isolate(leader, false)
			return nil
		}},
		{"the leader dies after the message was deleted, and the clock goes back", func(w *world, leader *node, tick time.Time) []string {
			w.setClock(tick)
			ids := w.work()
			w.setClock(tick.Add(-48 * time.Hour))
			w.kill(leader)
			w.leader()
			w.setClock(tick)
			return ids
		}},
		{"all nodes die after the message was deleted", func(w *world, _ *node, tick time.Time) []string {
			w.setClock(tick)
			ids := w.work()
			w.kill(w.nodes...)
			w.startAll()
			return ids
		}},
	}
}

// wantUncommitted makes sure that a mishap strikes at the moment that it names.
func (w *world) wantUncommitted(n *node, want bool) {
	w.t.Helper()
	if start, hw, end := w.replica(n).Offsets(); end == start || hw < end != want {
		w.t.Fatalf("at %v the leader has the offsets %d, %d and %d", w.clock(), start, hw, end)
	}
}

// One node is down for all of May, so that it gets the last ticks from a snapshot. With -short,
// only every tenth tick and those on the first of a month have a mishap.
func TestEachTickOnceInAYear(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC), map[string]schedule.Definition{
			"nightly": {Cron: "30 2 * * *", Timezone: "Europe/Berlin"},
			"hourly":  {Cron: "30 * 28,31 3,10 *", Timezone: "Europe/Berlin"},
			"twice":   {Cron: "0 12 1 1,7 *"},
		})
		ticks, mishaps := ticksOf2027(), mishaps()
		var calm []string // the ticks since the last mishap
		for i, second := range slices.Sorted(maps.Keys(ticks)) {
			tick, m := time.Unix(second, 0).UTC(), mishaps[i%len(mishaps)]
			if testing.Short() && i%10 != 0 && tick.Day() != 1 && i < len(ticks)-1 {
				w.setClock(tick)
				calm = append(calm, ticks[second]...)
				continue
			}
			if tick.Month() == time.May {
				m = mishap{"a node is down", func(w *world, _ *node, tick time.Time) []string {
					w.kill(w.nodes[0])
					w.setClock(tick)
					return nil
				}}
			}
			if tick.Month() != time.May || tick.Day() == 1 {
				w.startAll()
			}
			w.setClock(tick.Add(-time.Second))
			early := w.work()
			got := append(m.run(w, w.leader(), tick), w.work()...)
			if !slices.Equal(early, calm) || !slices.Equal(got, ticks[second]) {
				t.Fatalf("%s: got %v before the tick and %v after it, want %v and %v", m.name, early, got, calm, ticks[second])
			}
			calm = nil
		}
		t.Logf("%d times with ticks", len(ticks))
	})
}

func TestTicksThatAreNotSentInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
		stored := schedule.Stored{Definition: schedule.Definition{Cron: "*/5 * * * *"}, Since: begin}
		w := newWorld(t, begin, map[string]schedule.Definition{"s": stored.Definition})
		want := func(when string, minute int, ticks string) {
			t.Helper()
			w.setClock(begin.Add(time.Duration(minute) * time.Minute))
			w.startAll()
			if got := strings.NewReplacer("s@2027-01-01T", "", ":00Z", "").Replace(strings.Join(w.work(), " ")); got != ticks {
				t.Errorf("%s: got %q, want %q", when, got, ticks)
			}
		}
		want("at the creation", 0, "")
		w.kill(w.nodes...)
		want("after a short outage", 14, "00:05 00:10")
		w.kill(w.nodes...)
		want("after a long outage", 122, "01:50 01:55 02:00")

		w.change(func() { w.blocked = "no right" })
		want("without the right", 150, "")
		w.change(func() { w.blocked = "" })
		want("with the right", 150, "02:15 02:20 02:25 02:30")

		stored.Paused = true
		w.set("s", &stored)
		want("in a pause", 181, "")
		stored.Paused, stored.Since = false, w.clock()
		w.set("s", &stored)
		want("after a pause", 185, "03:05")

		want("with a clock that is ahead", 600, "09:45 09:50 09:55 10:00")
		want("when the clock is right again", 190, "")
		stored.Created, stored.Since = 9, w.clock()
		w.set("s", &stored)
		want("after the schedule was created again", 195, "03:15")

		w.mu.Lock()
		w.now = begin.Add(200 * time.Minute)
		w.mu.Unlock()
		if time.Sleep(longestSleep); len(w.work()) != 1 {
			t.Error("the scheduler has not noticed by itself that the clock was set")
		}
		w.set("s", nil)
		want("after the deletion", 300, "")
	})
}

func TestOverlappingTicksAreSkippedForGood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
		w := newWorld(t, begin, map[string]schedule.Definition{"s": {Cron: "* * * * *", SkipOverlap: true}})
		minute := func(n int) time.Time { return begin.Add(time.Duration(n) * time.Minute) }
		pass := func(n int) *node {
			w.setClock(minute(n))
			return w.leader()
		}
		want := func(when string, tick int) {
			t.Helper()
			got := w.work()
			if got = append(got, w.work()...); !slices.Equal(got, []string{tickID("s", minute(tick))}) {
				t.Errorf("%s: got %v, want only minute %d", when, got, tick)
			}
		}
		pass(1)
		leader := pass(3)
		if stats := leader.scheduler.Stats(); stats.Sent != 1 || stats.Overlaps != 2 || stats.Skipped != 0 {
			t.Errorf("the leader counts %+v", stats)
		}
		time.Sleep(commitTimeout) // followers learn of the last commit later
		for _, n := range w.nodes {
			if next := n.scheduler.Stats().Next; !next[0].Time.Equal(minute(4)) {
				t.Errorf("node %d takes %v for overdue", n.id, next)
			}
		}
		if depths := w.replica(leader).Delivery().Depths(); depths[0].Waiting != 1 {
			t.Errorf("skipped ticks count as messages: %+v", depths)
		}
		want("without a fault", 1)

		pass(4)
		leader = pass(5)
		want("before a failover", 4)
		w.kill(leader)
		if got := w.work(); len(got) > 0 {
			t.Errorf("the next leader sends %v", got)
		}

		w.startAll()
		w.kill(pass(6))
		w.startAll()
		pass(7)
		w.kill(w.nodes...)
		w.setClock(minute(60))
		w.startAll()
		want("after an outage", 6)
		w.kill(w.nodes...)
		w.startAll()
		pass(61)
		want("after a restart", 61)
	})
}

func TestDisputedClockSendsNoTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Date(2027, 1, 1, 0, 0, 30, 0, time.UTC)
		w := newWorld(t, start, map[string]schedule.Definition{"s": {Cron: "* * * * *"}})
		w.disputed.Store(true)
		w.setClock(start.AddDate(0, 1, 0))
		time.Sleep(2 * longestSleep)
		if got := w.work(); len(got) > 0 {
			t.Errorf("with a disputed clock: %v", got)
		}
		w.setClock(start.Add(time.Minute))
		w.disputed.Store(false)
		time.Sleep(2 * longestSleep)
		if got := w.work(); !slices.Equal(got, []string{tickID("s", start.Add(30*time.Second))}) {
			t.Errorf("with the right time: %v", got)
		}
	})
}

// tickID returns the value of schedule.IDHeader for a tick.
func tickID(name string, tick time.Time) string { return name + "@" + tick.UTC().Format(time.RFC3339) }
