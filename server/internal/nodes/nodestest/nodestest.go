// Package nodestest has the links and the metadata of a cluster in memory, for tests of nodes.Table and its
// readers. All methods are safe for concurrent use.
package nodestest

import (
	"context"
	"slices"
	"sync"

	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/peer"
	"balsa/server/peer/peertest"
)

// Cluster has brokers, of which the first ones vote. Node 1 is the controller. No node runs at first.
type Cluster struct {
	Network peertest.Network
	// Lose is called before each call over a working link, and its error ends the call. Set it before Start.
	Lose func(from, to raft.NodeID, service uint8) error

	image  *cluster.Image
	voters []raft.NodeID

	mu         sync.Mutex // guards the fields below
	controller raft.NodeID
	processes  map[raft.NodeID]uint64 // the last one of each node
	running    map[raft.NodeID]bool
	cut        map[[2]raft.NodeID]bool
}

// New returns a Cluster with the brokers 1 to brokers.
func New(brokers, voters raft.NodeID) *Cluster {
	c := &Cluster{
		image: cluster.NewImage(), controller: 1,
		processes: map[raft.NodeID]uint64{}, running: map[raft.NodeID]bool{}, cut: map[[2]raft.NodeID]bool{},
	}
	c.image.Brokers = map[raft.NodeID]cluster.Broker{}
	for id := raft.NodeID(1); id <= brokers; id++ {
		if c.image.Brokers[id] = (cluster.Broker{ID: id}); id <= voters {
			c.voters = append(c.voters, id)
		}
	}
	c.Network.Fault = func(_ context.Context, from, to raft.NodeID, service uint8) error {
		if !c.linked(from, to) {
			return raft.ErrUnreachable
		}
		if c.Lose != nil {
			return c.Lose(from, to, service)
		}
		return nil
	}
	return c
}

func (c *Cluster) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *Cluster) linked(from, to raft.NodeID) (is bool) {
	c.locked(func() { is = c.running[to] && !c.cut[[2]raft.NodeID{min(from, to), max(from, to)}] })
	return is
}

// Image returns the metadata.
func (c *Cluster) Image() *cluster.Image { return c.image }

// Start starts a new process of a node, without services.
func (c *Cluster) Start(id raft.NodeID) Node {
	c.locked(func() { c.processes[id], c.running[id] = c.processes[id]+uint64(id)<<32+1, true })
	return Node{c, id, c.Network.Node(id)}
}

// Kill makes a node silent.
func (c *Cluster) Kill(id raft.NodeID) { c.locked(func() { c.running[id] = false }) }

// Cut breaks the links between a node and some others. It mends all other links of that node.
func (c *Cluster) Cut(id raft.NodeID, from ...raft.NodeID) {
	c.locked(func() {
		for other := range c.image.Brokers {
			c.cut[[2]raft.NodeID{min(id, other), max(id, other)}] = slices.Contains(from, other)
		}
	})
}

// Elect makes a node the controller.
func (c *Cluster) Elect(id raft.NodeID) { c.locked(func() { c.controller = id }) }

// Node implements nodes.Links and nodes.Metadata for one node.
type Node struct {
	cluster *Cluster
	id      raft.NodeID
	Peers   *peer.Peers
}

// Node returns the node's id.
func (n Node) Node() raft.NodeID { return n.id }

// Alive reports whether a node runs, and the link to it works.
func (n Node) Alive(node raft.NodeID) bool { return node == n.id || n.cluster.linked(n.id, node) }

// Accepts is Alive.
func (n Node) Accepts(node raft.NodeID) bool { return n.Alive(node) }

// Incarnation returns the last process of a node.
func (n Node) Incarnation(node raft.NodeID) (process uint64) {
	n.cluster.locked(func() { process = n.cluster.processes[node] })
	return process
}

// Refusal returns nil.
func (Node) Refusal() error { return nil }

// Voters returns the voters of the metadata.
func (n Node) Voters() []raft.NodeID { return n.cluster.voters }

// Leadership names the controller, whose epoch is always 2.
func (n Node) Leadership() (l raft.Leadership) {
	n.cluster.locked(func() { l = raft.Leadership{Leader: n.cluster.controller, Epoch: 2, Ready: true} })
	return l
}
