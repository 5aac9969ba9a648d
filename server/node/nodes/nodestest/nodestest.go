// Package nodestest has the links and the metadata of a cluster in memory, for tests of nodes.Table and its
// readers. All methods are safe for concurrent use.
package nodestest

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

// Cluster has brokers, of which the first ones vote. Node 1 is the controller. No node runs at first.
type Cluster struct {
	// Observe is called with each call over a working link, and with its answer. Set it before Start.
	Observe func(from, to raft.NodeID, payload, answer []byte)

	image  *metadata.Image
	voters []raft.NodeID

	mu         sync.Mutex // guards the fields below, and those of each process
	controller raft.NodeID
	started    uint64
	running    map[raft.NodeID]*process
	cut        map[[2]raft.NodeID]bool
}

type process struct {
	number   uint64
	services map[uint8]raft.Service
	met      map[raft.NodeID]uint64 // the process that the link to each node has last shown
}

// New returns a Cluster with the brokers 1 to brokers.
func New(brokers, voters raft.NodeID) *Cluster {
	c := &Cluster{
		image: metadata.NewImage(), controller: 1,
		running: map[raft.NodeID]*process{}, cut: map[[2]raft.NodeID]bool{},
	}
	c.image.Brokers = map[raft.NodeID]metadata.Broker{}
	for id := raft.NodeID(1); id <= brokers; id++ {
		if c.image.Brokers[id] = (metadata.Broker{ID: id}); id <= voters {
			c.voters = append(c.voters, id)
		}
	}
	return c
}

func (c *Cluster) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// linked returns the process at the other end of a link, or nil.
func (c *Cluster) linked(from, to raft.NodeID) (p *process) {
	c.locked(func() {
		if !c.cut[[2]raft.NodeID{min(from, to), max(from, to)}] {
			p = c.running[to]
		}
	})
	return p
}

// Image returns the metadata.
func (c *Cluster) Image() *metadata.Image { return c.image }

// Start starts a new process of a node, without services.
func (c *Cluster) Start(id raft.NodeID) Node {
	p := &process{services: map[uint8]raft.Service{}, met: map[raft.NodeID]uint64{}}
	c.locked(func() {
		c.started++
		p.number, c.running[id] = c.started<<32, p
	})
	n := Node{cluster: c, id: id, process: p}
	n.Peers = n.PeersOver(n, n.Incarnation)
	return n
}

// Kill makes a node silent.
func (c *Cluster) Kill(id raft.NodeID) { c.locked(func() { delete(c.running, id) }) }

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

// Node implements nodes.Links, nodes.Metadata and peer.Transport for one process.
type Node struct {
	cluster *Cluster
	id      raft.NodeID
	process *process
	Peers   *peer.Peers // over the direct links
}

// PeersOver returns Peers whose calls have a basis, as those of a broker.
func (n Node) PeersOver(t peer.Transport, process func(raft.NodeID) uint64) *peer.Peers {
	return peer.NewWithState(t, peer.State{
		Process: process, Leadership: n.Leadership, Version: func() uint64 { return 0 },
		Started: func() bool { return true }, AwaitVersion: func(context.Context, uint64) {},
	}, slog.New(slog.DiscardHandler))
}

// Handle adds or replaces a service.
func (n Node) Handle(service uint8, f raft.Service) {
	n.cluster.locked(func() { n.process.services[service] = f })
}

// Call fails as raft.Host.Call does.
func (n Node) Call(ctx context.Context, to raft.NodeID, service uint8, payload []byte) ([]byte, error) {
	c, p := n.cluster, n.cluster.linked(n.id, to)
	if p == nil {
		return nil, raft.ErrUnreachable
	}
	var f raft.Service
	if c.locked(func() { f = p.services[service] }); f == nil {
		return nil, &raft.RemoteError{Text: fmt.Sprintf("no service %d on node %d", service, to)}
	}
	answer, err := f(ctx, n.id, payload)
	if c.Observe != nil {
		c.Observe(n.id, to, payload, answer)
	}
	if err != nil {
		return nil, &raft.RemoteError{Text: err.Error()}
	}
	return answer, nil
}

// Node returns the node's id.
func (n Node) Node() raft.NodeID { return n.id }

// Alive reports whether a node runs, and the link to it works.
func (n Node) Alive(node raft.NodeID) bool {
	return node == n.id || n.cluster.linked(n.id, node) != nil
}

// Accepts is Alive.
func (n Node) Accepts(node raft.NodeID) bool { return n.Alive(node) }

// Incarnation returns the process that the link to a node has last shown.
func (n Node) Incarnation(node raft.NodeID) (process uint64) {
	if node == n.id {
		return n.process.number
	}
	p := n.cluster.linked(n.id, node)
	n.cluster.locked(func() {
		if p != nil {
			n.process.met[node] = p.number
		}
		process = n.process.met[node]
	})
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
