package leadership

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/protocol/kafkaerr"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/nodes"
	"balsa/server/node/nodes/nodestest"
)

// contactNode is a node among three voters, with what it believes.
type contactNode struct {
	*Contact
	links nodestest.Node

	mu      sync.Mutex
	deposed bool
	follows log.Epoch // 0: it is a joiner
	beats   int       // rounds of heartbeats
}

// startTable starts a node that serves clients, and its reports.
func startTable(t *testing.T, c *nodestest.Cluster, id raft.NodeID) (*nodes.Table, nodestest.Node) {
	t.Helper()
	links := c.Start(id)
	table := nodes.NewTable(links, links, c.Image)
	table.SetStage(nodes.Serving)
	go nodes.NewReporter(nodes.Config{
		Table: table, Peers: links.Peers, Replicas: func() (none nodes.Replicas) { return none },
		LeadsAny: func() bool { return false }, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
	}).Run(t.Context())
	return table, links
}

func newContactNode(t *testing.T, c *nodestest.Cluster, id raft.NodeID) *contactNode {
	t.Helper()
	table, links := startTable(t, c, id)
	n := &contactNode{links: links}
	n.Contact = NewContact(links.Peers, n, metadata.NewMachine(), table, slog.New(slog.DiscardHandler))
	return n
}

func (n *contactNode) set(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change()
}

func (n *contactNode) Leadership() raft.Leadership { return n.links.Leadership() }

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
	entry := metadata.Entry{Base: n.machine.Image().Version}
	n.machine.Apply([]raft.Entry{{Index: index, Payload: entry.Encode()}})
}

func TestConfirmWaitsForTheVersionOfTheController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := nodestest.New(3, 3)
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
		follows log.Epoch
		beats   int
	}{
		"a follower":                     {follows: 2},
		"a follower of an earlier epoch": {follows: 1, beats: 1},
		"a joiner":                       {beats: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			network := nodestest.New(3, 3)
			controller, n := newContactNode(t, network, 1), newContactNode(t, network, 3)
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
		network := nodestest.New(3, 3)
		newContactNode(t, network, 1)
		n := newContactNode(t, network, 3)
		hear := func(silent ...raft.NodeID) { network.Cut(3, silent...) }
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

func TestStartingControllerConfirmsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := nodestest.New(3, 3)
		network.Start(1)
		if err := newContactNode(t, network, 3).Confirm(t.Context()); !errors.Is(err, kafkaerr.ErrIsolated) {
			t.Error(err)
		}
	})
}
