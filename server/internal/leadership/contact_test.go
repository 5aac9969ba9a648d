package leadership

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/rules/kafkaerr"
	"balsa/log"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/peer"
	"balsa/server/peer/peertest"
)

// contactNode is a node among three voters, with what it believes.
type contactNode struct {
	*Contact

	mu      sync.Mutex
	leader  raft.NodeID
	silent  []raft.NodeID
	deposed bool
	leads   bool
	follows log.Epoch // 0: it is a joiner
	beats   int       // rounds of heartbeats
}

func newContactNode(t *testing.T, network *peertest.Network, id raft.NodeID) *contactNode {
	t.Helper()
	n := &contactNode{leader: 1}
	n.Contact = &Contact{
		peers: network.Node(id), group: n, machine: cluster.NewMachine(), logger: slog.New(slog.DiscardHandler),
		inRound:  make(chan struct{}, 1),
		alive:    func(node raft.NodeID) (is bool) { n.set(func() { is = !slices.Contains(n.silent, node) }); return is },
		leadsAny: func() (leads bool) { n.set(func() { leads = n.leads }); return leads },

		withdrawn: func() bool { return false },
	}
	peer.Handle(n.peers, readIndexService, n.serve)
	ready := make(chan struct{})
	close(ready)
	go n.run(t.Context(), ready)
	return n
}

func (n *contactNode) set(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change()
}

func (n *contactNode) Leadership() (l raft.Leadership) {
	n.set(func() { l = raft.Leadership{Leader: n.leader, Epoch: 2, Ready: true} })
	return l
}

func (*contactNode) Voters() []raft.NodeID { return []raft.NodeID{1, 2, 3} }

func (n *contactNode) ConfirmLeadership(context.Context, log.Epoch) (err error) {
	n.set(func() {
		if n.beats++; n.deposed {
			err = raft.ErrNotLeader
		}
	})
	return err
}

func (n *contactNode) FollowedEpoch() (epoch log.Epoch, ok bool) {
	n.set(func() { epoch = n.follows })
	return epoch, epoch != 0
}

func (*contactNode) ConfirmLeadershipFor(context.Context, log.Epoch, raft.NodeID) error { return nil }

func (n *contactNode) apply(index log.Index) {
	entry := cluster.Entry{Base: n.machine.Image().Version}
	n.machine.Apply([]raft.Entry{{Index: index, Payload: entry.Encode()}})
}

func TestIsolation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newContactNode(t, &peertest.Network{}, 3)
		time.Sleep(contactInterval / 2)
		for _, step := range []struct {
			name              string
			change            func()
			wait              time.Duration
			isolated, useless bool
		}{
			{"the controller dies", func() { n.silent, n.leads = []raft.NodeID{1}, true }, 2 * time.Second, false, false},
			{"nobody follows it", func() {}, time.Second, true, false},
			{"another is elected", func() { n.leader = 2 }, 0, false, false},
			{"the majority is lost", func() { n.silent = []raft.NodeID{1, 2} }, 0, true, false},
			{"its last partition stops", func() { n.leads = false }, time.Second, true, true},
			{"the majority returns", func() { n.silent = nil }, 0, false, false},
		} {
			n.set(step.change)
			time.Sleep(step.wait)
			if n.Isolated() != step.isolated || n.Useless() != step.useless {
				t.Errorf("%s: isolated %t, useless %t", step.name, n.Isolated(), n.Useless())
			}
		}
	})
}

func TestConfirmWaitsForTheVersionOfTheController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := &peertest.Network{}
		controller, n := newContactNode(t, network, 1), newContactNode(t, network, 3)
		controller.apply(7)
		time.AfterFunc(time.Second, func() { n.apply(7) })
		var callers sync.WaitGroup
		for range 50 {
			callers.Go(func() {
				if err := n.Confirm(t.Context()); err != nil || n.machine.Image().Version != 7 {
					t.Errorf("version %d: %v", n.machine.Image().Version, err)
				}
			})
		}
		callers.Wait()
		if rounds := n.rounds.Load(); rounds > 2 {
			t.Errorf("50 callers took %d rounds", rounds)
		}
		controller.set(func() { controller.deposed = true })
		if err := n.Confirm(t.Context()); !errors.Is(err, kafkaerr.ErrIsolated) {
			t.Errorf("by a deposed controller: %v", err)
		}
	})
}

func TestFollowerSparesTheHeartbeats(t *testing.T) {
	for name, c := range map[string]struct {
		follows       log.Epoch
		oldController bool
		beats         int
	}{
		"a follower":                     {follows: 2},
		"a follower of an earlier epoch": {follows: 1, beats: 1},
		"a joiner":                       {beats: 1},
		"a controller of release 0.4":    {follows: 2, oldController: true, beats: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			network := &peertest.Network{}
			controller, n := newContactNode(t, network, 1), newContactNode(t, network, 3)
			if !c.oldController {
				peer.Handle(controller.peers, followerReadService, controller.serveFollower)
			}
			n.set(func() { n.follows = c.follows })
			controller.apply(7)
			time.AfterFunc(time.Second, func() { n.apply(7) })
			err := n.Confirm(t.Context())
			if version := n.machine.Image().Version; err != nil || version != 7 || controller.beats != c.beats {
				t.Errorf("%s: version %d after %d heartbeats: %v", name, version, controller.beats, err)
			}
		})
	}
}

func TestConfirmOutlastsAShortIsolation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cut atomic.Bool
		network := &peertest.Network{Fault: func(context.Context, raft.NodeID, raft.NodeID, uint8) error {
			return map[bool]error{true: raft.ErrUnreachable}[cut.Load()]
		}}
		newContactNode(t, network, 1)
		n := newContactNode(t, network, 3)
		hear := func(silent ...raft.NodeID) { n.set(func() { n.silent = silent }); cut.Store(silent != nil) }
		hear(1, 2)
		time.AfterFunc(time.Second, func() { hear() })
		if kafkaerr.StaysIsolated(t.Context(), n) {
			t.Error("a second without links fails a call")
		}
		hear(1, 2)
		time.Sleep(controllerTimeout)
		if began := time.Now(); !kafkaerr.StaysIsolated(t.Context(), n) || time.Since(began) > 0 {
			t.Errorf("a call at a node that stays isolated takes %v, or succeeds", time.Since(began))
		}
	})
}

func TestControllerOfAnEarlierReleaseConfirms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := &peertest.Network{}
		network.Node(1)
		if err := newContactNode(t, network, 3).Confirm(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// Only the link between nodes 1 and 3 is broken.
func TestHearsay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, group := &peertest.Network{}, raft.GroupID{Topic: cluster.TopicID{1}}
		node := func(id raft.NodeID, hears func(raft.NodeID) bool) *hearsay {
			h := &hearsay{peers: network.Node(id), table: NewTable(id), alive: hears}
			h.brokers = func() []raft.NodeID { return []raft.NodeID{1, 2, 3} }
			peer.Handle(h.peers, hearsayService, h.serve)
			return h
		}
		death := time.Now().Add(10 * time.Second)
		first := node(1, func(n raft.NodeID) bool { return n != 3 })
		second := node(2, func(n raft.NodeID) bool { return n != 3 || time.Now().Before(death) })
		second.table.record(3, leaderships{group: 4})
		var routed atomic.Bool
		first.found = func(r relayRoutes) { routed.Store(r[3] == 2) }
		go first.run(t.Context())
		time.Sleep(3*hearsayInterval + time.Millisecond)
		if l := first.table.get(group); !routed.Load() || l.Leader != 3 || l.Epoch != 4 {
			t.Errorf("hears of node 3: %t, leadership %+v", routed.Load(), l)
		}
		time.Sleep(time.Until(death) + hearsayInterval)
		if routed.Load() {
			t.Error("node 3 outlives its death")
		}
	})
}
