package nodes

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"balsa/raft"
	"balsa/server/node/nodes/nodestest"
)

// world has nodes that run a Reporter. nodes is indexed by id.
type world struct {
	*nodestest.Cluster
	t     *testing.T
	nodes [6]*testNode
}

// testNode is a node whose replicas and clock the test sets.
type testNode struct {
	*Table
	links    nodestest.Node
	reporter *Reporter
	stop     context.CancelFunc

	replicas atomic.Pointer[Replicas]
	leads    atomic.Bool
	skew     atomic.Int64
}

// inWorld runs a test in a bubble. The test has to start the nodes.
func inWorld(t *testing.T, brokers, voters raft.NodeID, test func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(&world{Cluster: nodestest.New(brokers, voters), t: t}) })
}

// withThree is inWorld with three nodes that know each other. The test begins between two ticks.
func withThree(t *testing.T, test func(w *world)) {
	t.Helper()
	inWorld(t, 3, 3, func(w *world) {
		for id := range raft.NodeID(3) {
			w.start(id+1, 0)
		}
		time.Sleep(2*firstProbation + tickInterval/2)
		test(w)
	})
}

func (w *world) start(id raft.NodeID, skew time.Duration) *testNode {
	if w.nodes[id] != nil {
		w.nodes[id].stop()
		synctest.Wait()
	}
	n := &testNode{links: w.Start(id)}
	n.Table = NewTable(n.links, n.links, w.Image)
	n.skew.Store(int64(skew))
	n.replicas.Store(&Replicas{})
	n.reporter = NewReporter(Config{
		Table: n.Table, Peers: n.links.Peers, Replicas: func() Replicas { return *n.replicas.Load() },
		LeadsAny: n.leads.Load, Now: n.now, Logger: slog.New(slog.DiscardHandler),
	})
	n.SetStage(Serving)
	ctx, stop := context.WithCancel(w.t.Context())
	n.stop, w.nodes[id] = stop, n
	go n.reporter.Run(ctx)
	return n
}

func (w *world) kill(id raft.NodeID) {
	w.nodes[id].stop()
	w.Kill(id)
}

func (n *testNode) now() time.Time { return time.Now().Round(0).Add(time.Duration(n.skew.Load())) }

func (n *testNode) takeOut(ids ...raft.GroupID) {
	r := Replicas{OutOfService: map[raft.GroupID]struct{}{}}
	for _, id := range ids {
		r.OutOfService[id] = struct{}{}
	}
	n.replicas.Store(&r)
}

// check fails the test unless a condition holds.
func (w *world) check(holds bool, otherwise string) {
	w.t.Helper()
	if !holds {
		w.t.Error(otherwise)
	}
}

var group = raft.GroupID{Topic: [16]byte{1}, Partition: 2}
