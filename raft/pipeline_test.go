package raft

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/memory"
	"balsa/internal/timers"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft/internal/link"
)

const farTrip = 20 * time.Millisecond

// distant is a group that node 1 leads, with followers at a distance.
type distant struct {
	*fleet
	appends, ahead [4]atomic.Int64 // for each node: all requests with entries, and the requests sent ahead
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
		if r.Type != link.FrameAppend || decodeBody(r.Body, &h) != nil || h.count == 0 {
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

func (d *distant) large() *Proposal { return d.propose(requestBytes * 3 / 4) }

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
		// The first one shows that the link is wide.
		d.stream(1, 0, d.large)
		if slowest := d.stream(20, farTrip/7, d.large); slowest != farTrip {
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

// The leader cannot know it until an answer is overdue, and has sent many appends by then.
func TestFsyncsBecomeSlow(t *testing.T) {
	t.Parallel()
	for _, fsync := range []time.Duration{3 * time.Millisecond, 50 * time.Millisecond, orderGrace * 3 / 4} {
		synctest.Test(t, func(t *testing.T) {
			var slow atomic.Bool
			d := newDistant(t, func(f *fleet) {
				for _, n := range []NodeID{2, 3} {
					f.nodes[n].fs = vfs.NewFault(vfs.NewMem(), func(op vfs.Op) vfs.Verdict {
						if op.Kind == vfs.OpSync && slow.Load() {
							time.Sleep(fsync)
						}
						return vfs.Verdict{}
					})
				}
			})
			d.stream(100, time.Millisecond, d.small)
			slow.Store(true)
			if slowest := d.stream(300, time.Millisecond, d.small); slowest > 2*farTrip+3*fsync {
				t.Errorf("with fsyncs of %v, an entry took %v", fsync, slowest)
			}
			slow.Store(false)
			time.Sleep(2 * fsync)
		})
	}
}

func TestBurstDoesNotFillANarrowLink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const perAppend = 5 * farTrip
		d := newDistant(t, nil)
		d.holdAppends(func(NodeID, appendHeader) bool { return !timers.Sleep(t.Context(), perAppend) })
		for range 12 {
			d.large()
		}
		for range 12 {
			time.Sleep(perAppend)
			budget := d.nodes[1].peer(2).current().ahead
			if !budget.TryAcquire(memory.AppendsAhead.Bytes() - 3*requestBytes) {
				t.Fatal("more than 3 MiB wait for the link")
			}
			budget.Release(memory.AppendsAhead.Bytes() - 3*requestBytes)
		}
	})
}

func TestFullFollowerGetsNoPipeline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, nil)
		d.nodes[3].group(0).trans.store.space = func() Space { return SpaceLow }
		d.stream(20, farTrip/7, d.small)
		before := d.ahead[3].Load()
		d.stream(100, farTrip/7, d.small)
		if n := d.ahead[3].Load() - before; n > 0 {
			t.Errorf("after a refusal, %d appends were sent ahead", n)
		}
	})
}

// A later leader removes the entries of an append while that waits for the congestion window.
func TestReplacedAppendIsNotSent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, nil)
		g, s := d.nodes[1].group(0), d.nodes[1].peer(3).current()
		last, term := uint64(g.plog.LastIndex()), g.raft.CurrentTerm()
		d.holdAppends(func(NodeID, appendHeader) bool { return true })
		for range max(runtime.GOMAXPROCS(0)/2, 1) { // the least window
			s.window.Acquire(0)
		}
		d.small()
		time.Sleep(2 * leastGap)
		d.large()
		time.Sleep(2 * leastGap)
		_, err := g.accept(&hraft.AppendEntriesRequest{
			RPCHeader: rpcHeader(2), Term: term + 1, PrevLogEntry: last, PrevLogTerm: term,
			Entries: []*hraft.Log{{Index: last + 1, Term: term + 1, Type: hraft.LogNoop}},
		})
		if err != nil {
			t.Fatal(err)
		}
		if time.Sleep(2 * liveWait); d.nodes[1].peer(3).current() != s {
			t.Error("the connections to node 3, which all groups share, were closed")
		}
	})
}

func TestNothingIsSentAheadToANearFollower(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, func(f *fleet) { f.distance[2] = leastGap - 1 })
		d.holdAppends(func(NodeID, appendHeader) bool { return !timers.Sleep(t.Context(), 3*leastGap) })
		if d.stream(20, farTrip/7, d.small); d.ahead[2].Load() != 0 {
			t.Errorf("%d appends were sent ahead", d.ahead[2].Load())
		}
	})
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

// The link and the disk of the follower are fast enough only if they work at the same time.
func TestFarFollowerKeepsUpAtFullSpeed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const far, every = 70 * time.Millisecond, 5 * time.Millisecond
		const transfer, fsync = 4 * time.Millisecond, 2 * time.Millisecond
		d := newDistant(t, func(f *fleet) {
			f.distance = map[NodeID]time.Duration{2: leastGap / 2, 3: far}
			f.nodes[3].fs = vfs.NewFault(vfs.NewMem(), func(op vfs.Op) vfs.Verdict {
				if op.Kind == vfs.OpSync {
					time.Sleep(fsync)
				}
				return vfs.Verdict{}
			})
		})
		d.holdAppends(func(to NodeID, _ appendHeader) bool { return to == 3 && !timers.Sleep(t.Context(), transfer) })
		time.Sleep(2 * quietFor)
		d.stream(120, every, d.large)
		time.Sleep(2 * far)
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
			d.propose(2 * link.SmallFrame)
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
	for _, tt := range []struct{ free, want int64 }{{memory.AppendsAhead.Bytes(), 7}, {3 * link.SmallFrame, 3}} {
		synctest.Test(t, func(t *testing.T) {
			d := newDistant(t, nil)
			if !d.nodes[1].peer(3).current().ahead.TryAcquire(memory.AppendsAhead.Bytes() - tt.free) {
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
