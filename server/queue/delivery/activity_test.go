package delivery

import (
	"testing"
	"testing/synctest"
	"time"

	"balsa/server/queue/flow"
	"balsa/server/queue/share"
)

func TestActivityCountsDeliveriesAndAcknowledgements(t *testing.T) {
	f, getter := newFixture(t), flow.Mark("1@1.1", flow.GotNoAck)
	f.reconfigure(func(c *GroupConfig) { c.Policy.Renew = true })
	f.produce("a", "b", "c")
	f.acquire("m", 2)
	f.advance(time.Second)
	f.must(f.acknowledge("m", share.Renew, 0, 1, false).Wait(t.Context()))
	f.must(f.acknowledge("m", share.Accept, 0, 0, false).Wait(t.Context()))
	f.acknowledge("m", share.Release, 1, 1, true) // in one entry with the next delivery
	f.acquire("m", 1)
	f.acquire(getter, 1)
	f.must(f.acknowledge(getter, share.Accept, 2, 2, false).Wait(t.Context()))
	f.advance(time.Second)
	got := f.engine.Activity().Of(group, f.clock())
	totals := [len(got)]int64{flow.Delivered: 3, flow.GotNoAck: 1, flow.Redelivered: 1, flow.Acknowledged: 1}
	for k, want := range totals {
		if got[k].Total != want || got[k].Recent != want {
			t.Errorf("kind %d: got %+v, want %d", k, got[k], want)
		}
	}
}

func TestReplayedEntriesMakeNoRate(t *testing.T) {
	f := newFixture(t)
	a, now := f.engine.Activity(), f.clock()
	a.NoteAge(now, now.Add(-time.Hour)) // a leader's new record, with a producer's old timestamp
	a.Publish(now, 1)
	f.log.following = true
	a.NoteAge(now, now.Add(-time.Hour))
	a.Publish(now, 10)
	a.NoteAge(now, now)
	a.Publish(now, 100)
	if got := a.Published(now.Add(time.Second)); got.Total != 111 || got.Recent != 101 {
		t.Errorf("got %+v", got)
	}
}

func TestIdle(t *testing.T) {
	const before, after = time.Hour, time.Second
	for name, c := range map[string]struct {
		do   func(*fixture)
		want time.Duration
	}{
		"nothing":        {func(*fixture) {}, before + after},
		"a publish":      {func(f *fixture) { f.produce("a") }, before + after},
		"a count":        {func(f *fixture) { _, _ = f.engine.Progress(group, 0) }, before + after},
		"an empty poll":  {func(f *fixture) { f.acquire("m", 1) }, after},
		"a long poll":    {func(f *fixture) { f.wait("m") }, 0},
		"its end":        {func(f *fixture) { f.handed(f.wait("m")) }, after},
		"a held message": {func(f *fixture) { f.produce("a"); f.acquire("m", 1) }, 0},
		"a pause":        {func(f *fixture) { f.reconfigure(func(c *GroupConfig) { c.Paused = true }) }, 0},
		"a new term":     {func(f *fixture) { f.log.elect() }, 0},
		"another group": {func(f *fixture) {
			f.must(f.engine.Initialize(f.t.Context(), "other", share.Epoch{}, 0))
			f.engine.Watch(NewWaitingFetch(make(chan struct{}, 1), 1), "other")
		}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			time.Sleep(before)
			c.do(f)
			time.Sleep(after)
			if idle, err := f.engine.Activity().Idle(); err != nil || idle.All != c.want {
				t.Errorf("%s: idle for %v, %v; want %v", name, idle.All, err, c.want)
			}
		})
	}
}

func TestReservedGroupServesOnlyLeasedMembers(t *testing.T) {
	f := newFixture(t)
	earlier := f.wait("poller")
	f.reconfigure(func(c *GroupConfig) { c.Reserved = true })
	later := f.wait("poller")
	f.produce("a")
	f.want("an earlier long poll", f.handed(earlier))
	f.want("a later long poll", f.handed(later))
	f.want("a poll", f.acquire("poller", 1))
	leased := args("consumer", 1)
	leased.Leased = true
	d, err := f.engine.Acquire(leased)
	f.must(err)
	f.want("the consumer", f.offsets(d), "0/1")
}

func TestRestatedStateCountsNothing(t *testing.T) {
	f := newFixture(t)
	f.produce("a", "b", "c")
	f.acquire("m", 3)
	f.must(f.acknowledge("m", share.Accept, 1, 2, false).Wait(t.Context()))
	f.must(f.engine.Restate(t.Context()))
	got, finished := f.engine.Activity().Of(group, f.clock()), f.engine.Depths()[0].Finished
	if got[flow.Delivered].Total != 3 || got[flow.Acknowledged].Total != 2 || finished != 2 {
		t.Errorf("got %+v, and %d finished; want 3 deliveries and 2 acknowledgements", got, finished)
	}
}

// After a restart, workers may get only records that were delivered before.
func TestRedeliveriesAfterAReplayMakeARate(t *testing.T) {
	f := newFixture(t)
	f.produce("a")
	f.acquire("m", 1)
	f.engine.Activity().SetReplaying(true)
	f.engine.Activity().NoteLeader(true, false)
	f.must(f.acknowledge("m", share.Release, 0, 0, false).Wait(t.Context()))
	f.acquire("m", 1)
	f.advance(time.Second)
	if got := f.engine.Activity().Of(group, f.clock())[flow.Redelivered]; got.Recent != 1 {
		t.Errorf("got %+v", got)
	}
}

func TestFetchBesideAReservationIsAUseAndIsWokenAfterIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.reconfigure(func(c *GroupConfig) { c.Reserved = true })
		f.produce("a")
		poll := f.wait("poller")
		time.Sleep(time.Minute)
		if idle, err := f.engine.Activity().Idle(); err != nil || idle != (flow.Idle{}) {
			t.Errorf("idle for %+v, %v", idle, err)
		}
		if r, err := f.engine.Report(group, 0); err != nil || !r.Reserved || woken(poll) > 0 {
			t.Errorf("got %+v, %v; want a reservation, and a fetch that sleeps", r, err)
		}
		f.reconfigure(func(c *GroupConfig) { c.Reserved = false })
		if f.engine.WakeUnreserved(); woken(poll) != 1 {
			t.Error("the fetch was not woken")
		}
		f.handed(poll)
		time.Sleep(time.Minute)
		if idle, _ := f.engine.Activity().Idle(); idle.All != time.Minute {
			t.Errorf("idle for %+v after the fetch", idle)
		}
	})
}

func TestNewLeaderProvesNothingAboutPollers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFixture(t).engine.Activity()
		for _, step := range []struct{ leads, other, polled bool }{
			{leads: true}, {}, {other: true}, {}, {leads: true, polled: true}, {leads: true},
		} {
			time.Sleep(time.Hour)
			a.NoteLeader(step.leads, step.other)
			if idle, _ := a.Idle(); idle.Pollers == 0 != step.polled {
				t.Errorf("%+v: idle for %v", step, idle.Pollers)
			}
		}
	})
}
