package delivery

import (
	"testing"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/server/queue/share"
)

type sleeper struct{}

func (sleeper) Wake() bool { return true }

func TestRecordsWithinTheCreditAreNotDropped(t *testing.T) {
	rules := noRules()
	rules.MaxMessages = 1
	f, fetch := newRuledFixture(t, rules), NewStandingFetch(sleeper{})
	stand := func(credit int64) {
		_, err := f.engine.Stand(fetch, group, Demand{Credit: credit})
		f.must(err)
	}
	stand(3)
	f.produce("a", "b", "c", "d", "e")
	f.wantWaiting(4)
	f.want("within the credit", f.acquire("m", 2), "1/1", "2/1")
	f.wantWaiting(2)
	stand(0)
	f.wantWaiting(1)
}

func TestReconcile(t *testing.T) {
	f := newFixture(t)
	f.produce("held", "seen", "never got", "of another", "done", "released")
	f.acquire("m", 3)
	f.acquire("other", 3)
	f.acknowledge("other", share.Accept, 4, 4, false)
	f.acknowledge("other", share.Release, 5, 5, false)
	first := func(offset log.Offset) Lock { return Lock{offset, 1} }
	lost, d, err := f.engine.Reconcile(group, "m", Holding{
		Held: []Lock{first(0), first(3), first(4), first(5)}, Seen: []Lock{first(1)},
	})
	f.must(err)
	if f.must(d.Wait(t.Context())); len(lost) != 2 || lost[0] != first(3) || lost[1] != first(5) {
		t.Errorf("lost %v, want the offsets 3 and 5", lost)
	}
	f.want("available", f.acquire("next", 9), "1/2", "2/1", "5/2")
}

func TestRecordsForAnIdleConsumerOutliveASlowLeader(t *testing.T) {
	rules := noRules()
	rules.TTL = 0
	f, fetch := newRuledFixture(t, rules), NewStandingFetch(sleeper{})
	send := func(n int) {
		b, err := batch.BuildRecords(make([]batch.Record, n), batch.BuildOptions{})
		f.must(err)
		_, err = f.engine.Admit(b, f.log.plog.NextOffset(), rules, 1)
		f.must(err)
		f.write(nil, make([]batch.Record, n)...)
		f.engine.Enforce(0)
	}
	_, err := f.engine.Stand(fetch, group, Demand{Credit: 2})
	f.must(err)
	send(3)
	f.advance(time.Second)
	f.want("within the credit", f.acquire("m", 9), "0/1", "1/1")
	_, err = f.engine.Stand(fetch, group, Demand{Credit: 2})
	f.must(err)
	send(1)
	f.advance(time.Minute)
	f.want("for a consumer that takes nothing", f.acquire("m", 9))
}
