package nodes

import (
	"slices"
	"testing"
	"time"

	"balsa/log"
	"balsa/protocol/rules/nodestate"
	"balsa/raft"
	"balsa/server/node/peer"
)

func TestIsolation(t *testing.T) {
	withThree(t, func(w *world) {
		n := w.nodes[3]
		n.leads.Store(true)
		for _, step := range []struct {
			name                     string
			change                   func()
			wait                     time.Duration
			isolated, stays, useless bool
		}{
			{"the controller dies", func() { w.Cut(3, 1) }, lasting - tickInterval, false, false, false},
			{"nobody follows it", func() {}, tickInterval, true, false, false},
			{"another is elected", func() { w.Elect(2) }, 0, false, false, false},
			{"a moment passes", func() {}, tickInterval, false, false, false},
			{"the majority is lost", func() { w.Cut(3, 1, 2) }, 0, true, false, false},
			{"its last partition stops", func() { n.leads.Store(false) }, tickInterval, true, false, true},
			{"that lasts", func() {}, lasting, true, true, true},
			{"the majority returns", func() { w.Cut(3) }, 0, false, false, false},
			{"it withdraws", func() { n.SetWithdrawn(true) }, 0, true, true, true},
		} {
			step.change()
			time.Sleep(step.wait)
			if n.Isolated() != step.isolated || n.StaysIsolated() != step.stays || n.Useless() != step.useless {
				w.t.Errorf("%s: isolated %t, stays so %t, useless %t",
					step.name, n.Isolated(), n.StaysIsolated(), n.Useless())
			}
		}
	})
}

func TestBrokenLinkHasARoute(t *testing.T) {
	withThree(t, func(w *world) {
		n := w.nodes[1]
		w.Cut(1, 3)
		time.Sleep(lasting - tickInterval)
		w.check(!n.Alive(3) && !n.Gone(3), "a verdict before the silence has lasted")
		time.Sleep(tickInterval)
		w.check(n.Route(3, time.Now()) == 2 && slices.Equal(n.Routed(time.Now()), []raft.NodeID{3}), "no route")
		time.Sleep(time.Minute)
		w.check(n.Alive(3) && !n.Gone(3) && !n.InService(3, group), "not alive, or in service without a link")
		w.kill(3)
		time.Sleep(tickInterval)
		w.check(!n.Alive(3) && !n.Gone(3), "node 3 outlives its death, or is gone at once")
		time.Sleep(lasting)
		w.check(n.Gone(3), "node 3 is not gone")
	})
}

func TestDeadNodeNeverHasARoute(t *testing.T) {
	withThree(t, func(w *world) {
		w.kill(3)
		for range 100 {
			w.check(!w.nodes[1].Alive(3), "alive")
			time.Sleep(tickInterval / 5)
		}
	})
}

func TestIsolatedNodeCallsNobodyGone(t *testing.T) {
	withThree(t, func(w *world) {
		w.Cut(3, 1, 2)
		time.Sleep(time.Minute)
		w.check(!w.nodes[3].Gone(2) && w.nodes[2].Gone(3), "the wrong node is gone")
	})
}

// The ticks of a paused process are missing.
func TestOwnPauseIsNoSilenceOfOthers(t *testing.T) {
	withThree(t, func(w *world) {
		n := w.nodes[2]
		n.stop()
		time.Sleep(time.Hour)
		w.Cut(2, 1)
		n.tick(time.Now(), n.leads.Load)
		w.check(!n.Gone(1) && !n.Isolated() && n.Route(1, time.Now()) == raft.NoNode, "the pause has counted")
	})
}

func TestStageAndServicesEndWithTheirProcess(t *testing.T) {
	withThree(t, func(w *world) {
		first, second := w.nodes[1], w.nodes[2]
		second.changeRow(2, func(own *row) { own.Services = servicesOf([]uint8{peer.SQS}) })
		time.Sleep(tickInterval)
		w.check(first.Serves(2, peer.SQS) && first.Stable(2, time.Now()), "does not serve")
		w.check(!first.Serves(2, peer.Logouts) && !first.Serves(3, peer.SQS), "serves what it lacks")
		second.SetStage(Stopping)
		time.Sleep(tickInterval)
		w.check(first.Offers(2, peer.SQS) && !first.Serves(2, peer.SQS), "serves while it stops")
		second.SetStage(Serving)
		time.Sleep(tickInterval)
		second.stop()
		w.Start(2) // a new process that has no services yet
		w.check(first.Stage(2) == Starting && !first.Offers(2, peer.SQS), "the report outlives its process")
		w.check(!first.Stable(2, time.Now()), "a starting node may get its leaderships back")
	})
}

func TestDiskReportsExpire(t *testing.T) {
	withThree(t, func(w *world) {
		w.nodes[2].SetDisk(Disk{Condition: nodestate.Full})
		time.Sleep(tickInterval)
		w.check(w.nodes[1].Fitness(2, time.Now()) == Impaired, "a full disk is fit")
		w.kill(2)
		time.Sleep(reportAge)
		state := w.nodes[1].State(2, time.Now())
		w.check(state.Disk == nodestate.Healthy && !state.DownSince.IsZero(), "the disk of a dead node is known")
		w.check(w.nodes[2].Disk(2, time.Now()) == nodestate.Full, "the node has forgotten its own disk")
	})
}

func TestSlowNeedsMostNodesThatAreHeard(t *testing.T) {
	withThree(t, func(w *world) {
		n := w.nodes[1]
		w.nodes[2].SetDisk(Disk{Slowest: time.Millisecond})
		w.nodes[3].SetDisk(Disk{Slowest: SlowLimit / 2})
		time.Sleep(2 * restInterval)
		for _, r := range w.nodes[2:4] {
			r.stop()
		}
		n.stop()
		time.Sleep(reportAge)
		n.reporter.exchange(w.t.Context(), 2)
		w.check(!n.IsSlow(SlowLimit, false, time.Now()), "slow by the report of one node")
		w.Kill(3)
		w.check(n.IsSlow(SlowLimit, false, time.Now()), "not slow beside the only other node")
	})
}

func TestLeaderIsDisowned(t *testing.T) {
	withThree(t, func(w *world) {
		disowns := func(epoch log.Epoch, ready bool) bool {
			return w.nodes[2].Disowns(group, raft.Leadership{Leader: 1, Epoch: epoch, Ready: ready})
		}
		w.check(!disowns(3, true), "without a report")
		w.nodes[1].replicas.Store(&Replicas{NotLed: map[raft.GroupID]log.Epoch{group: 3}})
		time.Sleep(tickInterval)
		w.check(disowns(3, true) && disowns(4, false), "a leader that serves nothing is named")
		w.check(!disowns(4, true) && w.nodes[2].InService(1, group), "a later leadership or the replica is disowned")
		w.nodes[1].takeOut(group)
		time.Sleep(tickInterval)
		w.check(disowns(4, true), "a leader that is out of service is named")
	})
}
