package raft

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/raft/internal/link"
)

// slowTerms is a transaction of a term store on which an election takes longer than campaignStep.
const slowTerms = 100 * time.Millisecond

// checkElections waits until the first groups have settled, and compares their leaderships with the
// wanted ones. NoNode stands for any leader.
func (f *fleet) checkElections(when string, groups int, want func(group int) (NodeID, log.Epoch)) {
	f.t.Helper()
	f.awaitLeaders(0, groups)
	time.Sleep(seekTimeout) // nobody deposes them
	var wrong []string
	for group := range groups {
		leader, epoch := want(group)
		if l := f.leader(group); l.Epoch != epoch || leader != NoNode && l.Leader != leader {
			wrong = append(wrong, fmt.Sprintf("group %d has %+v, want node %d in epoch %d", group, l, leader, epoch))
		}
	}
	if len(wrong) > 0 {
		f.t.Fatalf("%s, %d groups are wrong: %s", when, len(wrong), wrong[0])
	}
}

// preferred wants the preferred leaders in an epoch.
func (f *fleet) preferred(epoch log.Epoch) func(int) (NodeID, log.Epoch) {
	return func(group int) (NodeID, log.Epoch) { return f.voters(group)[0], epoch }
}

func TestManyGroupsNeedOneElectionEach(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const groups = 300
		f := newFleet(t, 3, slowTerms)
		f.slots = 32
		f.start()
		f.open(0, groups)
		f.checkElections("after the creation", groups, f.preferred(1))

		f.stop()
		f.start()
		f.open(0, groups)
		f.checkElections("after a restart", groups, f.preferred(2))
		for id, n := range f.nodes {
			if got := n.transactions.Load(); got > groups/5 {
				t.Errorf("node %d needed %d transactions for %d terms and votes", id, got, 2*groups)
			}
		}

		f.nodes[1].stop()
		f.checkElections("after the death of node 1", groups, func(group int) (NodeID, log.Epoch) {
			if preferred := f.voters(group)[0]; preferred != 1 {
				return preferred, 2
			}
			return NoNode, 3
		})
	})
}

// The node needs longer than stallLimit for its replicas, but makes progress.
func TestElectionsWaitForANodeThatOpensLate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const groups = 64
		f := newFleet(t, 3, slowTerms)
		f.slots = 8
		f.start()
		var wg sync.WaitGroup
		wg.Go(func() { f.nodes[1].open(0, groups, 2*time.Second, (*Group).CampaignIfLeaderless) })
		synctest.Wait()
		for _, id := range []NodeID{2, 3} {
			wg.Go(func() { f.nodes[id].open(0, groups, 0, (*Group).CampaignIfLeaderless) })
		}
		wg.Wait()
		f.checkElections("with a late node", groups, f.preferred(1))
	})
}

func TestWantedGroupComesFirst(t *testing.T) {
	t.Parallel()
	for name, told := range map[string]NodeID{"the preferred leader is told": 1, "another voter is told": 3} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const groups, last = 30, 29
				f := newFleet(t, 3, slowTerms)
				f.slots, f.voters = 2, func(int) []NodeID { return f.ids() }
				f.start()
				f.openQuietly(groups)()
				f.nodes[told].group(last).Hurry()
				f.awaitLeaders(last, groups)
				if led, l := f.led(0, last), f.leader(last); led > groups/3 || l.Leader != 1 || l.Epoch != 1 {
					t.Errorf("%d groups came before the wanted one, which has %+v", led, l)
				}
			})
		})
	}
}

// Voters with later ranks must not add to the load of the node that has the first.
func TestBusyVoterGetsFewPreVotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const groups = 10
		f := newFleet(t, 2, time.Millisecond)
		f.voters = func(int) []NodeID { return f.ids() }
		var preVotes atomic.Int32
		f.loseRequests(func(r lostRequest) bool {
			if r.Type == link.FrameCall {
				preVotes.Add(1)
			}
			return false
		})
		f.start()
		f.openQuietly(groups)
		for group := range groups {
			busy := f.nodes[1].group(group)
			busy.campaign.Store(busy.newCampaign(f.ids(), 0, 0)) // a candidacy without an election
			f.nodes[2].group(group).CampaignIfLeaderless()
			time.Sleep(time.Millisecond)
		}
		time.Sleep(campaignStep)
		if got := preVotes.Load(); got != 1 {
			t.Errorf("it got %d pre-votes for %d groups", got, groups)
		}
	})
}

func TestStuckNodeHoldsNobodyUpForLong(t *testing.T) {
	t.Parallel()
	const groups = 12
	for name, c := range map[string]struct {
		begin func(f *fleet)
		limit time.Duration
	}{
		"its term store hangs": {limit: stallLimit + 3*time.Second, begin: func(f *fleet) {
			campaign := f.openQuietly(groups)
			f.nodes[1].hangs.Store(true)
			campaign()
		}},
		// The wait ends within 0.5 s. Then the two others may announce a candidacy at the same
		// moment: both yield, and keep their slots for a step.
		"it opens no replica": {limit: stallLimit + 3*time.Second, begin: func(f *fleet) {
			f.nodes[1].Opening()
			f.nodes[2].open(0, groups, 0, (*Group).CampaignIfLeaderless)
			f.nodes[3].open(0, groups, 0, (*Group).CampaignIfLeaderless)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, 3, time.Millisecond)
				f.slots, f.voters = 2, func(int) []NodeID { return f.ids() }
				f.start()
				c.begin(f)
				if took := f.awaitLeaders(0, groups); took > c.limit {
					t.Errorf("the elections took %v", took)
				}
			})
		})
	}
}

// keepOpening makes a node seem to open other replicas until the test ends.
func (n *fleetNode) keepOpening() {
	h := n.Host
	h.Opening()
	h.running.Go(func() {
		for ; h.ctx.Err() == nil; time.Sleep(time.Second) {
			h.elections.progress.set()
		}
	})
}

func TestWaitForAnOpeningNodeEnds(t *testing.T) {
	t.Parallel()
	for name, timeout := range map[string]time.Duration{"unwanted": yieldTimeout, "wanted": wantedTimeout} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, 3, time.Millisecond)
				f.start()
				f.nodes[3].keepOpening()
				f.nodes[1].open(0, 1, 0, (*Group).CampaignIfLeaderless)
				f.nodes[2].open(0, 1, 0, (*Group).CampaignIfLeaderless)
				if name == "wanted" {
					f.nodes[1].group(0).Hurry()
				}
				if took := f.awaitLeaders(0, 1); took < timeout || took > timeout+time.Second {
					t.Errorf("the election took %v, want about %v", took, timeout)
				}
			})
		})
	}
}

// Node 3 opens the groups in another order. The open groups wait behind the others,
// but stay with their preferred leader.
func TestCandidaciesLastWhileTheQueueWaitsForAnOpeningNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const late, groups = 2, 6
		f := newFleet(t, 3, time.Millisecond)
		f.slots, f.voters = late, func(int) []NodeID { return []NodeID{1, 2, 3} }
		f.start()
		f.nodes[3].keepOpening()
		f.nodes[1].open(0, late, 0, (*Group).CampaignIfLeaderless)
		time.Sleep(campaignStep)
		f.open(late, groups)
		time.Sleep(3 * stallLimit)
		f.nodes[2].open(0, late, 0, (*Group).CampaignIfLeaderless)
		f.nodes[3].open(0, late, 0, (*Group).CampaignIfLeaderless)
		f.checkElections("after the wait", groups, f.preferred(1))
	})
}

// All slots are taken by groups that wait for node 4. Other groups do not need that node.
func TestWaitForAnOpeningNodeHoldsUpNoOtherGroup(t *testing.T) {
	t.Parallel()
	const waiting, groups = 4, 12
	start := func(t *testing.T) *fleet {
		f := newFleet(t, 4, time.Millisecond)
		f.slots, f.voters = 2, func(group int) []NodeID {
			return [][]NodeID{{3, 1, 2}, {1, 2, 4}, {2, 1, 4}, {1, 2, 3}}[group/waiting]
		}
		f.start()
		f.open(0, waiting)
		f.awaitLeaders(0, waiting)
		f.nodes[4].keepOpening()
		f.nodes[1].open(waiting, groups, 0, (*Group).CampaignIfLeaderless)
		f.nodes[2].open(waiting, groups, 0, (*Group).CampaignIfLeaderless)
		time.Sleep(time.Second)
		return f
	}
	t.Run("a leader dies", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			f := start(t)
			f.nodes[3].stop()
			if took := f.awaitLeaders(0, waiting); took > time.Second {
				t.Errorf("the failover took %v", took)
			}
		})
	})
	t.Run("a client waits", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			f := start(t)
			f.open(groups, groups+1)
			f.nodes[1].group(groups).Hurry()
			if took := f.awaitLeaders(groups, groups+1); took > time.Second {
				t.Errorf("the election took %v", took)
			}
		})
	})
}

// The elections take longer than yieldTimeout together, although all nodes get on with them.
func TestLongQueueOfElectionsKeepsItsOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const groups = 270
		f := newFleet(t, 3, 250*time.Millisecond)
		f.slots = 1
		f.start()
		f.openQuietly(groups)()
		time.Sleep(3 * yieldTimeout)
		elsewhere := 0
		for i := range groups {
			if f.leader(i).Leader != f.voters(i)[0] {
				elsewhere++
			}
		}
		if led := f.led(0, groups); led != groups || elsewhere > groups/20 {
			t.Errorf("%d of %d groups have a leader, %d not the preferred one", led, groups, elsewhere)
		}
	})
}
