package raft

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/timers"
	"balsa/log/batch"
)

const farTrip = 20 * time.Millisecond

// distant is a group that node 1 leads, with followers at a distance.
type distant struct {
	*fleet
	appends, ahead [4]atomic.Int64 // requests with entries to each node, and those that were sent ahead
	// hold is called for each append with entries, and may delay its connection. True loses the append.
	hold atomic.Pointer[func(to NodeID, h appendHeader) bool]
}

func newDistant(t *testing.T, configure func(*fleet)) *distant {
	t.Helper()
	d := &distant{fleet: newFleet(t, 3, time.Millisecond)}
	d.distance = map[NodeID]time.Duration{2: farTrip, 3: farTrip}
	if configure != nil {
		configure(d.fleet)
	}
	d.start()
	time.Sleep(3 * time.Second)
	d.open(0, 1)
	d.awaitLeaders(0, 1)
	time.Sleep(10 * time.Second)
	d.loseRequests(func(r lostRequest) bool {
		var h appendHeader
		if r.typ != frameAppend || decodeBody(r.body, &h) != nil || h.count == 0 {
			return false
		}
		if d.appends[r.to].Add(1); h.ahead {
			d.ahead[r.to].Add(1)
		}
		hold := d.hold.Load()
		return hold != nil && (*hold)(r.to, h)
	})
	return d
}

func (d *distant) holdAppends(hold func(to NodeID, h appendHeader) bool) { d.hold.Store(&hold) }

func (d *distant) propose(size int) *Proposal {
	return d.nodes[1].group(0).Propose(batch.KindData, batch.Build([][]byte{make([]byte, size)}, 1))
}

// stream proposes entries at an interval, and returns the longest time that one took to commit.
func (d *distant) stream(entries int, every time.Duration, propose func() *Proposal) (slowest time.Duration) {
	d.t.Helper()
	var mu sync.Mutex
	var waiters sync.WaitGroup
	for range entries {
		began, proposal := time.Now(), propose()
		waiters.Go(func() {
			if err := proposal.Wait(d.t.Context()); err != nil {
				d.t.Error(err)
			}
			mu.Lock()
			defer mu.Unlock()
			slowest = max(slowest, time.Since(began))
		})
		time.Sleep(every)
	}
	waiters.Wait()
	return slowest
}

func (d *distant) small() *Proposal { return d.propose(1) }

func (d *distant) checkHasAll(node NodeID) {
	d.t.Helper()
	if got, want := d.nodes[node].logs[0].DurableIndex(), d.nodes[1].logs[0].LastIndex(); got != want {
		d.t.Errorf("node %d has %d of %d entries", node, got, want)
	}
}

func TestCommitTakesOneRoundTrip(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, nil)
		if slowest := d.stream(50, farTrip/7, d.small); slowest != farTrip {
			t.Errorf("a small entry took %v, want %v", slowest, farTrip)
		}
		time.Sleep(2 * quietFor) // beside a quiet partition, large appends wait for the congestion window
		large := func() *Proposal { return d.propose(requestBytes * 3 / 4) }
		if slowest := d.stream(20, farTrip/7, large); slowest != farTrip {
			t.Errorf("a large entry took %v, want %v", slowest, farTrip)
		}
	})
}

// The library tells followers of the last commit after a while, and waits for their answers.
func TestEntryDoesNotWaitForAnEmptyAppend(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, nil)
		var groups []*Metadata
		for _, id := range d.ids() {
			m, err := d.nodes[id].OpenMetadata(t.TempDir(), d.ids(), &recorder{})
			if err != nil {
				t.Fatal(err)
			}
			defer m.Close()
			groups = append(groups, m)
		}
		groups[0].CampaignIfLeaderless()
		eventually(t, "a leader", func() bool { return groups[0].Leadership().Ready })
		time.Sleep(time.Second)
		change := func() *Proposal { return groups[0].Propose(batch.KindData, []byte("x")) }
		for _, every := range []time.Duration{farTrip + 3*metadataCommit, farTrip / 7} {
			if slowest := d.stream(10, every, change); slowest != farTrip {
				t.Errorf("with a change every %v, one took %v, want %v", every, slowest, farTrip)
			}
		}
	})
}

func TestFollowerLearnsTheLastCommitOfAPipeline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, nil)
		d.stream(20, farTrip/7, d.small)
		time.Sleep(time.Minute)
		if got, want := d.nodes[2].group(0).raft.CommitIndex(), d.nodes[1].group(0).raft.LastIndex(); got != want {
			t.Errorf("the follower's commit index is %d, want %d", got, want)
		}
	})
}

func TestSlowFollowerGetsFewerAppends(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const fsync, entries = 5 * time.Millisecond, 1000
		d := newDistant(t, nil)
		d.holdAppends(func(NodeID, appendHeader) bool { return !timers.Sleep(t.Context(), fsync) })
		d.stream(entries, time.Millisecond/2, d.small)
		if slowest := d.stream(entries, time.Millisecond/2, d.small); slowest > farTrip+3*fsync {
			t.Errorf("an entry took %v", slowest)
		}
		if n := d.appends[2].Load(); n > entries/4 {
			t.Errorf("%d entries took %d appends", 2*entries, n)
		}
	})
}

func TestNothingIsSentAhead(t *testing.T) {
	t.Parallel()
	for to, configure := range map[string]func(*fleet){
		"a near follower":    func(f *fleet) { f.distance[2] = leastGap - 1 },
		"an earlier release": func(f *fleet) { f.oldHello = true },
	} {
		synctest.Test(t, func(t *testing.T) {
			d := newDistant(t, configure)
			d.holdAppends(func(NodeID, appendHeader) bool { return !timers.Sleep(t.Context(), 3*leastGap) })
			if d.stream(20, farTrip/7, d.small); d.ahead[2].Load() != 0 {
				t.Errorf("%d appends were sent ahead to %s", d.ahead[2].Load(), to)
			}
		})
	}
}

func TestFarFollowerKeepsUpAndCostsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const near, far = leastGap / 2, 150 * time.Millisecond
		d := newDistant(t, func(f *fleet) { f.distance = map[NodeID]time.Duration{2: near, 3: far} })
		large := func() *Proposal { return d.propose(requestBytes / 2) }
		if slowest := d.stream(60, 10*time.Millisecond, large); slowest != near {
			t.Errorf("an entry took %v, want %v", slowest, near)
		}
		time.Sleep(far + 2*liveWait)
		d.checkHasAll(3)
	})
}

// A small append overtakes a large one, whose connection is slow.
func TestFollowerPutsAppendsInOrder(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		late    time.Duration
		appends int64
	}{{orderGrace / 2, 2}, {orderGrace + time.Second, 3}} {
		synctest.Test(t, func(t *testing.T) {
			d := newDistant(t, nil)
			large := uint64(d.nodes[1].logs[0].LastIndex()) + 1
			d.holdAppends(func(_ NodeID, h appendHeader) bool {
				return h.lastIndex() == large && !timers.Sleep(t.Context(), tt.late)
			})
			d.propose(2 * smallFrame)
			time.Sleep(farTrip / 2)
			if took := d.stream(1, 0, d.small); took < tt.late || took > tt.late+2*farTrip {
				t.Errorf("behind an append that is %v late, an entry took %v", tt.late, took)
			}
			time.Sleep(farTrip)
			if n := d.appends[2].Load(); n != tt.appends {
				t.Errorf("behind an append that is %v late, there were %d, want %d", tt.late, n, tt.appends)
			}
		})
	}
}

func TestNothingCommitsBehindALostAppend(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, nil)
		lost := uint64(d.nodes[1].logs[0].LastIndex()) + 3
		d.holdAppends(func(_ NodeID, h appendHeader) bool { return h.prevIndex+1 == lost })
		var last *Proposal
		for range 6 {
			last = d.small()
			time.Sleep(farTrip / 7)
		}
		time.Sleep(2 * orderGrace)
		if commit := d.nodes[1].group(0).raft.CommitIndex(); commit != lost-1 {
			t.Errorf("entry %d was lost, and the commit index is %d", lost, commit)
		}
		d.hold.Store(nil)
		d.pipes.isolate(2, true)
		d.pipes.isolate(2, false)
		if err := last.Wait(t.Context()); err != nil {
			t.Fatal(err)
		}
		d.checkHasAll(2)
	})
}

func TestAppendsToASilentFollowerAreBounded(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ free, want int64 }{{aheadBytes, pipelineDepth - 1}, {3 * smallFrame, 3}} {
		synctest.Test(t, func(t *testing.T) {
			d := newDistant(t, nil)
			if !d.nodes[1].peer(3).current().ahead.TryAcquire(aheadBytes - tt.free) {
				t.Fatal("an idle node has appends in flight")
			}
			d.holdAppends(func(to NodeID, _ appendHeader) bool { return to == 3 })
			if slowest := d.stream(2*pipelineDepth, farTrip/7, d.small); slowest != farTrip {
				t.Errorf("beside a silent follower an entry took %v", slowest)
			}
			if n := d.ahead[3].Load(); n != tt.want {
				t.Errorf("with %d free bytes, %d appends were sent ahead, want %d", tt.free, n, tt.want)
			}
		})
	}
}

// See holdBackRemoval.
func TestRemovalIsNotSentAhead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, nil)
		d.holdAppends(func(to NodeID, _ appendHeader) bool { return to == 2 })
		d.small()
		time.Sleep(farTrip / 4)
		removal := d.nodes[1].logs[0].LastIndex() + 1
		d.nodes[1].group(0).raft.RemoveServer("3", 0, 0)
		time.Sleep(10 * farTrip)
		if last := d.nodes[3].logs[0].LastIndex(); last != removal-1 {
			t.Errorf("the removal is entry %d and not committed, but the node has entries up to %d", removal, last)
		}
	})
}
