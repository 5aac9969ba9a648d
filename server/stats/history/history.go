// Package history keeps the last hour of the traffic of topics and the lag of groups, and finds the
// workers of queues. See docs/internals/adr/0030-history.md.
//
// The controller asks all nodes for reports (measure.go), adds them up to a round (join.go), and
// sends that to all nodes. Each appends it to its store (store.go). A node that has missed a round
// copies the store of another node. Nothing is written to a disk or a Raft log.
//
// The memory is bounded by maxSeries and maxRecent. The package checks no rights.
package history

import (
	"context"
	"sync"
	"time"

	"balsa/internal/distinct"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/queueing"
	"balsa/raft"
	"balsa/server/coordinator/group"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

// Config connects a Node to its broker. All fields but Bounds are required.
type Config struct {
	Peers      *peer.Peers
	Image      func() *metadata.Image
	Controller func() raft.NodeID
	Alive      func(raft.NodeID) bool
	Bounds     *bounds.Guard
	// Trusted says that other nodes may ask for this node's clients.
	Trusted bool

	Partitions func() []Partition
	// Commits visits the commits in the shards that this node leads, and returns these shards.
	Commits func(visit func(group.Commit)) []int32
	// Sessions returns the workers of some groups that have a share session with this node.
	Sessions func(groups map[string]bool) []Visit
}

// Node is the history of the cluster on one broker. Safe for concurrent use.
type Node struct {
	config Config
	behind chan raft.NodeID // the sender of a round that does not follow the store's last one
	resets resets
	recent expiring[workerKey, time.Time] // the last requests of workers that need no session

	mu    sync.Mutex
	store store // guarded by mu

	counting sync.Mutex         // serialises the reading of records
	counts   map[countKey]count // guarded by counting
}

// New returns a Node without samples.
func New(c Config) *Node { return &Node{config: c, behind: make(chan raft.NodeID, 1)} }

// Run answers the other nodes and copies their history. Then it takes samples whenever this node is
// the controller, until ctx ends.
func (n *Node) Run(ctx context.Context) {
	peer.Handle(n.config.Peers, reportService, n.serveReport)
	peer.Handle(n.config.Peers, roundService, n.serveRound)
	peer.Handle(n.config.Peers, copyService, n.serveCopy)
	peer.Handle(n.config.Peers, workersService, n.serveWorkers)
	for _, other := range n.others() {
		n.copyFrom(ctx, other, interval/2)
	}
	ticker := time.NewTicker(queueing.SampleInterval)
	defer ticker.Stop()
	n.sample(ctx)
	for {
		select {
		case <-ctx.Done():
			return
		case controller := <-n.behind:
			n.copyFrom(ctx, controller, 0)
		case <-ticker.C:
			n.recent.expire()
			n.resets.streaks.expire()
			n.sample(ctx)
		}
	}
}

// others returns the other nodes that answer.
func (n *Node) others() (nodes []raft.NodeID) {
	for _, b := range n.config.Image().SortedBrokers() {
		if b.ID != n.config.Peers.Node() && n.config.Alive(b.ID) {
			nodes = append(nodes, b.ID)
		}
	}
	return nodes
}

// sample makes a round, if this node is the controller.
func (n *Node) sample(ctx context.Context) {
	if n.config.Controller() != n.config.Peers.Node() {
		return
	}
	now, image, others := time.Now().UnixMilli(), n.config.Image(), n.others()
	r := join(image, n.config.Bounds, n.gather(ctx, others, now))
	r.at = now
	n.mu.Lock()
	// The last controller may have made a round a moment ago, or its clock may be a little ahead.
	if since := now - n.store.last(); since > -maxPeriod && since < interval/2 {
		n.mu.Unlock()
		return
	}
	r.follow(&n.store, image)
	n.store.add(r)
	n.mu.Unlock()
	if len(others) > 0 { // a node that misses the round notices it at the next
		peer.CallEach(ctx, n.config.Peers, others, roundService, *r, func(raft.NodeID, peer.Empty, error) {})
	}
}

// gather returns the reports of all nodes that answer. If one of them has more history than this
// node, it copies that.
func (n *Node) gather(ctx context.Context, others []raft.NodeID, now int64) []report {
	reports := []report{n.measure(now)}
	best, most := raft.NoNode, reports[0].coverage
	peer.CallEach(ctx, n.config.Peers, others, reportService, moment{now}, func(node raft.NodeID, r report, err error) {
		if err != nil {
			return
		}
		if reports = append(reports, r); r.coverage > most {
			best, most = node, r.coverage
		}
	})
	if best != raft.NoNode {
		n.copyFrom(ctx, best, 0)
	}
	return reports
}

// copyFrom takes the store of another node, if its coverage is larger by at least margin. After a
// failure the next round leads to another attempt.
func (n *Node) copyFrom(ctx context.Context, other raft.NodeID, margin int64) {
	now := time.Now().UnixMilli()
	n.mu.Lock()
	request := copyRequest{now: now, coverage: n.store.coverage(now) + margin}
	n.mu.Unlock()
	theirs, err := peer.Call(ctx, n.config.Peers, other, copyService, request)
	var copied store
	if err != nil || len(theirs) == 0 || peer.Decode(theirs, &copied) != nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.store = copied
}

func (n *Node) serveReport(_ context.Context, _ raft.NodeID, m moment) (report, error) {
	return n.measure(m.now), nil
}

func (n *Node) serveRound(_ context.Context, from raft.NodeID, r round) (peer.Empty, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if r.previous == n.store.last() {
		n.store.add(&r)
		return peer.Empty{}, nil
	}
	select {
	case n.behind <- from:
	default:
	}
	return peer.Empty{}, nil
}

func (n *Node) serveCopy(_ context.Context, _ raft.NodeID, q copyRequest) (encodedStore, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.store.coverage(q.now) < q.coverage {
		return nil, nil
	}
	return peer.Encode(&n.store), nil
}

// Answer answers a client. A subject without topics, or with one that does not exist, is unknown.
func (n *Node) Answer(ctx context.Context, q queueing.ActivityRequest) *queueing.ActivityResponse {
	a := &queueing.ActivityResponse{Now: time.Now(), Results: make([]queueing.Activity, len(q.Subjects))}
	image := n.config.Image()
	for i, s := range q.Subjects {
		keys := keysOf(image, s)
		n.mu.Lock()
		a.Results[i] = queueing.Activity{Samples: n.store.samples(keys), Workers: unknown}
		n.mu.Unlock()
	}
	if q.Workers {
		n.addWorkers(ctx, q, a.Results)
	}
	return a
}

func keysOf(image *metadata.Image, s queueing.Subject) (keys []key) {
	id := digestOf(s.Group)
	for _, name := range distinct.Of(s.Topics) {
		t := image.Topic(name)
		if t == nil || t.Protected() {
			return nil
		}
		keys = append(keys, key{t.ID, id})
	}
	return keys
}
