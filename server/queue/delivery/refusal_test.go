package delivery

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/log/batch"
)

// refusingLog refuses proposals at once, as a leader does that hands its leadership over.
type refusingLog struct {
	*fakeLog
	refused int
}

func (l *refusingLog) Propose(epoch log.Epoch, payload []byte) Proposal {
	if l.refused++; l.refused > 100 {
		panic("the engine repeats a refused decision without end")
	}
	return l.fakeLog.Propose(epoch-1, payload)
}

// A fetch that wakes itself would try again without a pause.
func TestRefusedEndOfLockWakesNoFetch(t *testing.T) {
	f := newFixture(t)
	f.produce("a")
	f.want("first delivery", f.acquire("m1", 1), "0/1")
	w := f.wait("m2")
	woken(w)
	f.engine.Log = &refusingLog{fakeLog: f.log}
	f.advance(time.Minute)
	f.engine.timerFired(f.partition())
	if woken(w) != 0 {
		t.Error("a fetch is woken although no record has become available")
	}
	f.engine.Log = f.log
	f.engine.Tick()
	if woken(w) != 1 {
		t.Error("no fetch is woken when the log takes proposals again")
	}
}

func TestRefusedSkipEndsAcquire(t *testing.T) {
	f := newFixture(t)
	marker := batch.EndTransaction{ProducerID: 1}.Build(0)
	f.must(f.log.plog.Append([]batch.Batch{marker}, []log.Epoch{1}, log.FlushNow))
	f.engine.Log = &refusingLog{fakeLog: f.log}
	f.want("delivery of a marker", f.acquire("m1", 1))
}

// Records that enter the window without a delivery look like progress.
func TestRefusedDelayEndsAcquire(t *testing.T) {
	f := newFixture(t)
	f.engine.Delay = func() time.Duration { return time.Hour }
	f.produce("a")
	f.engine.Log = &refusingLog{fakeLog: f.log}
	f.want("delivery of a delayed record", f.acquire("m1", 1))
}

// Each refused decision replaces the index, which then needs the same records again.
func TestRefusedDelayEndsTheBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.engine.Delay = func() time.Duration { return time.Hour }
		f.produce("a")
		f.engine.Log = &refusingLog{fakeLog: f.log}
		f.indexAll()
		f.engine.Log = f.log
		if f.indexAll(); f.engine.Depths()[0].Delayed != 1 {
			t.Errorf("when the log takes proposals again: %+v", f.engine.Depths())
		}
	})
}

// Each refused delivery replaces the census, and the next fetch brings the new one up to date.
func TestRefusedDeliveryBehindACensusWakesNoFetch(t *testing.T) {
	rules := noRules()
	rules.MaxMessages = 10
	f := newRuledFixture(t, rules)
	for range 2 { // a step for each
		f.write(nil, message("", strings.Repeat("x", maxReadBytes)))
	}
	f.failOver()
	w := f.wait("m1")
	f.engine.Log = &refusingLog{fakeLog: f.log}
	for range 3 {
		woken(w)
		_, _ = f.engine.Acquire(args("m1", 1)) // it is refused
	}
	if woken(w) != 0 {
		t.Error("the fetch has woken itself")
	}
}
