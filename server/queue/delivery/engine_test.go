package delivery

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/server/queue/share"
)

// If leadership changes, a client that waits for a deferred decision gets an error.
func TestDeferredDecisionOfAFormerLeader(t *testing.T) {
	f := newFixture(t)
	f.produce("a")
	f.want("first", f.acquire("m", 1), "0/1")
	d := f.acknowledge("m", share.Accept, 0, 0, true)
	f.log.elect()
	f.want("it is still locked", f.acquire("n", 1))
	if err := d.Wait(t.Context()); !errors.Is(err, kerr.NotLeaderForPartition) {
		t.Errorf("the acknowledgement: %v", err)
	}
	f.must(f.acknowledge("m", share.Accept, 0, 0, false).Wait(t.Context()))
}

// Work of an earlier term may go on when this replica has just been elected again. It must not use
// the old state.
func TestWorkOfAnEarlierTerm(t *testing.T) {
	for name, late := range map[string]func(*Engine, *sharePartition){
		"timer":        func(e *Engine, s *sharePartition) { e.timerFired(s) },
		"dead letters": func(e *Engine, s *sharePartition) { e.nextDeadLetters(s) },
		"archive":      func(e *Engine, s *sharePartition) { e.discard(s, []share.Run{{First: 0, Last: 0}}) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.produce("a")
			f.want("first", f.acquire("m", 1), "0/1")
			s := f.partition()
			f.log.elect()
			late(f.engine, s)
			f.advance(time.Hour)
			f.want("its lock still ends", f.acquire("n", 1), "0/2")
		})
	}
}

// An acquisition that read the log in one term acquires nothing in the next, because the log may
// have changed.
func TestAcquireInTwoTerms(t *testing.T) {
	f := newFixture(t)
	f.produce("a")
	a := f.begin("m", 9)
	f.log.elect()
	if err := a.run(); err == nil || a.out.count != 0 {
		t.Errorf("%d records are acquired: %v", a.out.count, err)
	}
	f.want("a new acquisition gets it", f.acquire("m", 9), "0/1")
}

// A new leader sets its timer to the end of the locks, even if nobody asks it for records.
func TestTimerOfANewLeader(t *testing.T) {
	f := newFixture(t)
	f.produce("a")
	f.want("first", f.acquire("m", 1), "0/1")
	f.log.elect()
	f.engine.Tick()
	s := f.partition()
	f.engine.mu.Lock()
	defer f.engine.mu.Unlock()
	if end := f.clock().UnixMilli() + 30_000; s.leader.NextDeadline() != end || s.timerAt != end {
		t.Errorf("the lock ends at %d, the timer fires at %d, want %d", s.leader.NextDeadline(), s.timerAt, end)
	}
}

// Nothing is left of deleted groups and of requests that have ended, even if every group has a new
// name.
func TestDeletedGroupsAreForgotten(t *testing.T) {
	f := newFixture(t)
	for i := range 5 {
		id := fmt.Sprint("passing-", i)
		f.must(f.engine.Initialize(t.Context(), id, share.Epoch{}, 0))
		f.must(f.engine.Delete(t.Context(), id, share.Epoch{}))
	}
	f.engine.Tick()
	f.engine.mu.Lock()
	defer f.engine.mu.Unlock()
	if n, m := len(f.engine.partitions), len(f.engine.requests); n != 1 || m > 1 {
		t.Errorf("%d share partitions and %d requests are remembered", n, m)
	}
}

// There is no snapshot of a state that is too large for one entry, or that is large compared with
// its updates.
func TestSnapshotSize(t *testing.T) {
	f := newFixture(t)
	f.engine.Tick()
	s := f.partition()
	for _, tc := range []struct {
		runs    int
		updates int64
		want    bool
	}{
		{1000, 4 * 4500, true},
		{1000, 4 * 3500, false},
		{200_000, math.MaxInt64, true},
		{300_000, math.MaxInt64, false},
	} {
		c := share.Change{Reset: true}
		for o := range log.Offset(tc.runs) {
			c.Runs = append(c.Runs, share.Run{First: o, Last: o, State: share.Available, DeliveryCount: int16(o % 2)})
		}
		state := share.New(0)
		state.Apply(c)
		f.engine.mu.Lock()
		s.leader, s.snapshot = share.NewLeader(state), nil
		f.engine.proposeSnapshot(s, tc.updates)
		proposed := s.snapshot != nil
		f.engine.mu.Unlock()
		if proposed != tc.want {
			t.Errorf("%d runs, %d bytes of updates: proposed a snapshot: %v", tc.runs, tc.updates, proposed)
		}
		if proposed && !bytes.Equal(f.engine.replicated.stateOf(group).AppendTo(nil), state.AppendTo(nil)) {
			t.Errorf("%d runs: the replicated state differs", tc.runs)
		}
	}
}

// Clients send random requests, and new terms begin at random moments. When every entry is
// committed, these states must be equal:
//
//   - the replicated state
//   - the leader's copy of it
//   - the state of a replica that applies all entries
//   - the state of a replica that applies only the last snapshot and the entries after it
func TestLeaderAgreesWithReplicas(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(seed, 1))
			f := newFixture(t)
			if seed%2 == 0 {
				f.config.Filter = `{"v": ["x", "z"]}`
			}
			for range 300 {
				f.randomStep(rnd)
			}
			f.log.release()
			f.engine.Tick()
			want := f.engine.replicated.stateOf(group).AppendTo(nil)
			f.engine.mu.Lock()
			s, err := f.engine.update(group)
			f.must(err)
			f.engine.proposeDeferred(s)
			ahead := s.leader.Partition().AppendTo(nil)
			f.engine.mu.Unlock()
			want = f.engine.replicated.stateOf(group).AppendTo(want[:0])
			if !bytes.Equal(ahead, want) {
				t.Errorf("the leader has\n%x\nthe replicated state is\n%x", ahead, want)
			}
			last := 0
			for i, e := range f.log.entries {
				if e.op == opSnapshot {
					last = i
				}
			}
			for _, from := range []int{0, last} {
				replica := New(t.Context(), Config{Log: f.log, Now: f.clock})
				for i, e := range f.log.entries[from:] {
					replica.Apply(log.Index(i), e.encode())
				}
				if got := replica.replicated.stateOf(group).AppendTo(nil); !bytes.Equal(got, want) {
					t.Errorf("from entry %d on, a replica gets\n%x\nwant\n%x", from, got, want)
				}
			}
		})
	}
}

func (f *fixture) randomStep(rnd *rand.Rand) {
	member := string(rune('a' + rnd.IntN(3)))
	switch rnd.IntN(12) {
	case 0, 1:
		f.produce("x", "y", "z")
	case 2:
		w := f.wait(member)
		f.produce("x", "y")
		w.Withdraw()
		f.engine.Unwatch(w, group, true)
	case 3, 4, 5:
		d, err := f.engine.Acquire(args(member, 1+rnd.IntN(4)))
		f.must(err)
		if d != nil && rnd.IntN(5) == 0 {
			f.engine.Return(group, member, d)
		}
	case 6, 7, 8:
		types := []share.AckType{share.Accept, share.Accept, share.Release, share.Reject}
		first := log.Offset(rnd.Int64N(int64(f.log.plog.NextOffset()) + 1))
		_, _ = f.engine.Acknowledge(AcknowledgeArgs{ // fails if the member does not hold the record
			Group: group, Member: member, Keep: rnd.IntN(2) == 0,
			Acks: []share.Ack{{First: first, Last: first, Types: types[rnd.IntN(len(types)):][:1]}},
		})
	case 9:
		f.advance(time.Duration(rnd.IntN(40_000)) * time.Millisecond) // locks end
		f.engine.Release(group, member)
	case 10:
		f.engine.ProposeSnapshots(0)
		f.engine.PassUnwanted()
	case 11:
		switch rnd.IntN(3) {
		case 0:
			f.log.hold()
		case 1:
			f.log.release()
		case 2:
			f.log.elect()
		}
	}
}

func TestARequestAfterCloseSetsNoTimer(t *testing.T) {
	f := newFixture(t)
	f.write(nil, withHeader(message("", ""), DelayHeader, "86400000"))
	f.want("it is delayed", f.acquire("m", 1))
	f.engine.Close()
	f.engine.Tick()
	if s := f.engine.partitions[group]; s != nil && s.timer != nil {
		t.Error("a timer keeps the engine in memory")
	}
}
