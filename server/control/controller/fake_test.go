package controller

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log"
	"balsa/raft"
	"balsa/server/config"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

// fakeCluster has several Controllers and a simulated metadata group. The group has one sequence of
// entries. Each node gets them in order, and at once unless it is held.
type fakeCluster struct {
	t     testing.TB
	nodes []*Controller // with the ids 1, 2, ...

	mu        sync.Mutex
	leader    raft.NodeID
	epoch     log.Epoch
	entries   []raft.Entry
	delivered []int // the number of delivered entries, by node
	held      map[raft.NodeID]bool
	hung      map[raft.NodeID]bool // calls to these nodes get no answer
	old       map[raft.NodeID]bool // these nodes run the last release
	services  map[raft.NodeID]map[uint8]raft.Service
	proposals int
	// onPropose decides about a proposal, if it is set. It returns the result of Propose and
	// whether the entry is committed. It is called without the lock.
	onPropose func(from raft.NodeID) (err error, commit bool)
}

func newFakeCluster(t testing.TB, n int) *fakeCluster {
	f := &fakeCluster{t: t, leader: raft.NoNode, held: map[raft.NodeID]bool{}, hung: map[raft.NodeID]bool{}, old: map[raft.NodeID]bool{}, delivered: make([]int, n)}
	for i := 1; i <= n; i++ {
		f.nodes = append(f.nodes, f.newNode(raft.NodeID(i), byte(i), n))
	}
	return f
}

// newNode returns another process of node id, with its own incarnation.
func (f *fakeCluster) newNode(id raft.NodeID, incarnation byte, n int) *Controller {
	c := config.Default()
	c.NodeID = int32(id)
	for i := 1; i <= n; i++ {
		c.Peers = append(c.Peers, config.Peer{ID: int32(i), Address: fmt.Sprintf("peer%d:1", i)})
	}
	random := rand.New(rand.NewPCG(uint64(id), uint64(incarnation)))
	var nonce sync.Mutex
	nonces := rand.New(rand.NewPCG(uint64(incarnation), uint64(id)))
	machine := metadata.NewMachine()
	if f.services == nil {
		f.services = map[raft.NodeID]map[uint8]raft.Service{}
	}
	f.services[id] = map[uint8]raft.Service{}
	return New(Options{
		Broker: metadata.Broker{
			ID: id, Incarnation: [16]byte{incarnation}, Host: "host", Port: 9092, PeerAddress: c.PeerAddress(),
		},
		Machine: machine,
		Cluster: func() string { return machine.Image().ClusterID },
		Decider: metadata.NewDecider(&c, func(raft.NodeID) bool { return true }, random),
		Propose: func(_ context.Context, payload []byte) error { return f.propose(id, payload) },
		Peers:   peer.New(fakeLinks{f, id, f.call}, slog.New(slog.DiscardHandler)),
		Nonce: func() uint64 {
			nonce.Lock()
			defer nonce.Unlock()
			return nonces.Uint64()
		},
		Logger: slog.New(slog.DiscardHandler),
	})
}

func (f *fakeCluster) node(id raft.NodeID) *Controller { return f.nodes[id-1] }

func (f *fakeCluster) propose(from raft.NodeID, payload []byte) error {
	f.mu.Lock()
	isLeader, hook := f.leader == from, f.onPropose
	f.proposals++
	f.mu.Unlock()
	if !isLeader {
		return raft.ErrNotLeader
	}
	if hook != nil {
		err, commit := hook(from)
		if commit {
			f.commit(payload)
		}
		return err
	}
	f.commit(payload)
	return nil
}

func (f *fakeCluster) commit(payload []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.entries = append(f.entries, raft.Entry{Index: log.Index(len(f.entries) + 1), Payload: payload})
	f.deliver()
}

// deliver delivers the outstanding entries to every node that is not held. The caller holds the
// lock.
func (f *fakeCluster) deliver() {
	for i, n := range f.nodes {
		if !f.held[raft.NodeID(i+1)] {
			n.Machine.Apply(f.entries[f.delivered[i]:])
			f.delivered[i] = len(f.entries)
		}
	}
}

func (f *fakeCluster) hold(id raft.NodeID, held bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.held[id] = held
	f.deliver()
}

// elect makes a node the leader, or none for NoNode, and tells all nodes.
func (f *fakeCluster) elect(id raft.NodeID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.leader = id
	f.epoch++
	for i, n := range f.nodes {
		n.Machine.LeadershipChanged(raft.Leadership{Leader: id, Epoch: f.epoch, Ready: raft.NodeID(i+1) == id})
	}
}

// fakeLinks is the peer.Transport of a node.
type fakeLinks struct {
	cluster *fakeCluster
	node    raft.NodeID
	call    func(ctx context.Context, to raft.NodeID, service uint8, payload []byte) ([]byte, error)
}

func (l fakeLinks) Node() raft.NodeID { return l.node }

func (l fakeLinks) Handle(service uint8, f raft.Service) {
	l.cluster.mu.Lock()
	defer l.cluster.mu.Unlock()
	l.cluster.services[l.node][service] = f
}

func (l fakeLinks) Call(ctx context.Context, to raft.NodeID, service uint8, payload []byte) ([]byte, error) {
	return l.call(ctx, to, service, payload)
}

func (f *fakeCluster) call(ctx context.Context, to raft.NodeID, service uint8, payload []byte) ([]byte, error) {
	f.mu.Lock()
	hung, old, serve := f.hung[to], f.old[to], f.services[to][service]
	f.mu.Unlock()
	switch {
	case hung:
		<-ctx.Done()
		return nil, ctx.Err()
	case old && service == peer.Process:
		return nil, raft.ErrNoService
	}
	return serve(ctx, 0, payload)
}

// run starts Run on all nodes. stop ends it.
func (f *fakeCluster) run(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for _, n := range f.nodes {
		wg.Go(func() { n.Run(ctx) })
	}
	return func() { cancel(); wg.Wait() }
}

// serving returns a cluster of n registered nodes, which is set up and led by node 1. Run has
// ended.
func serving(t *testing.T, n int) *fakeCluster {
	f := newFakeCluster(t, n)
	f.elect(1)
	stop := f.run(t.Context())
	synctest.Wait()
	stop()
	if len(f.node(1).Machine.Image().Brokers) != n {
		t.Fatalf("brokers %v", f.node(1).Machine.Image().Brokers)
	}
	return f
}

func createTopic(name string) *kmsg.CreateTopicsRequest {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = 7
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, 1, -1
	req.Topics = append(req.Topics, t)
	return req
}
