package delivery

import (
	"strings"
	"testing"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
	"balsa/server/queue/share"
)

// housekeep does the periodic work on a queue that nobody fetches from.
func (f *fixture) housekeep() {
	for range 20 {
		f.engine.PassUnwanted()
		f.engine.Tick()
		f.engine.background.Wait()
	}
}

// writeDeep writes a record with a time to live of a minute between two backlogs.
func (f *fixture) writeDeep(r batch.Record) log.Offset {
	const backlog = 2 * highFromStep
	plain := withHeader(message("", strings.Repeat("x", 500)), "v", "yes")
	f.many(backlog, plain)
	f.housekeep()
	f.write(nil, withHeader(withHeader(r, "v", "yes"), queueing.TTLHeader, "60000"))
	f.engine.Enforce(backlog + 1)
	f.many(backlog, plain)
	f.housekeep()
	return backlog
}

func (f *fixture) wantState(o log.Offset, want share.State) {
	f.t.Helper()
	if got := share.NewLeader(f.engine.replicated.stateOf(group)).At(o).State; got != want {
		f.t.Errorf("offset %d is %v, want %v", o, got, want)
	}
}

func TestNewLeaderFindsATTLInABacklog(t *testing.T) {
	for name, set := range map[string]func(*GroupConfig){
		"plain":    func(*GroupConfig) {},
		"fair":     func(c *GroupConfig) { c.Fair = true },
		"ranks":    func(c *GroupConfig) { c.Queue.MaxPriority = 9 },
		"ordered":  func(c *GroupConfig) { c.Policy.Ordered = true },
		"filtered": func(c *GroupConfig) { c.Filter = `{"v":["yes"]}` },
	} {
		t.Run(name, func(t *testing.T) {
			f := newRuledFixture(t, noRules())
			f.reconfigure(set)
			o := f.writeDeep(message("", ""))
			f.failOver()
			f.housekeep()
			f.wantState(o, share.Available)
			f.advance(time.Minute)
			f.housekeep()
			f.wantState(o, share.Archived)
		})
	}
}

func TestTTLAfterADelayOutlivesTwoLeaders(t *testing.T) {
	f := newRuledFixture(t, noRules())
	o := f.writeDeep(withHeader(message("", ""), DelayHeader, "60000"))
	for _, want := range []share.State{share.Available, share.Archived} {
		f.failOver()
		f.housekeep()
		f.advance(time.Minute)
		f.acquire("m", 1) // reads the record whose delay has ended
		f.housekeep()
		f.wantState(o, want)
	}
}

func TestLoweredQueueDelayExpiresNothingEarly(t *testing.T) {
	rules := noRules()
	rules.TTL = time.Minute.Milliseconds()
	f := newRuledFixture(t, rules)
	f.engine.Delay = func() time.Duration { return 15 * time.Minute }
	f.produce("a")
	f.want("during the delay", f.acquire("m", 1))
	f.engine.Delay = func() time.Duration { return 0 }
	f.advance(2 * time.Minute)
	f.want("during the delay", f.acquire("m", 1))
	f.advance(13 * time.Minute)
	f.want("after the delay", f.acquire("m", 1), "0/1")
}

func TestCensusIgnoresAClockSetDuringAnUpdate(t *testing.T) {
	f := newRuledFixture(t, noRules())
	f.write(nil, withHeader(message("", ""), queueing.TTLHeader, "60000"))
	f.engine.Enforce(1)
	s := f.partition()
	f.engine.mu.Lock()
	defer f.engine.mu.Unlock()
	f.advance(time.Hour) // followClock has not seen this time
	f.engine.enforce(s)
	f.wantState(0, share.Available)
}

func TestLongRetentionExpiresInFewEntries(t *testing.T) {
	rules := noRules()
	rules.TTL = time.Hour.Milliseconds()
	f := newRuledFixture(t, rules)
	for range 1000 {
		f.produce("a")
		f.advance(time.Millisecond)
	}
	f.advance(time.Hour - time.Second)
	for range 2000 {
		f.engine.Tick()
		f.advance(time.Millisecond)
	}
	f.wantWaiting(0)
	f.log.mu.Lock()
	defer f.log.mu.Unlock()
	if n := len(f.log.entries); n > 20 {
		t.Errorf("%d entries for the messages of one second", n)
	}
}
