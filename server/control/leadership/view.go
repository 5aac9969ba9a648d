package leadership

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/protocol/rules/nodestate"
	"balsa/raft"
	"balsa/server/kafka/handler"
	"balsa/server/metadata"
	"balsa/server/node/nodes"
	"balsa/server/node/peer"
	"balsa/server/partition"
)

// Config has the parts of a broker that a View observes. All fields are required.
type Config struct {
	Table    *Table
	Nodes    *nodes.Table
	Host     *raft.Host
	Peers    *peer.Peers
	Machine  *metadata.Machine
	Metadata *raft.Metadata
	Replicas *partition.Manager
	Logger   *slog.Logger
}

// View is a broker's view of the cluster's leaders and replicas.
type View struct {
	*Table
	Elections *Elections
	Quorum    *Quorum

	nodes    *nodes.Table
	peers    *peer.Peers
	machine  *metadata.Machine
	metadata *raft.Metadata
	replicas *partition.Manager
	laggards *laggards
	balancer *balancer
}

var _ handler.Metadata = (*View)(nil)

// New returns a View that answers the other brokers.
func New(c Config) *View {
	v := &View{
		Table:    c.Table,
		Quorum:   &Quorum{peers: c.Peers, group: c.Metadata},
		nodes:    c.Nodes,
		peers:    c.Peers,
		machine:  c.Machine,
		metadata: c.Metadata,
		replicas: c.Replicas,
	}
	v.laggards = &laggards{
		incarnation: c.Host.Incarnation,
		image:       c.Machine.Image,
		leader:      c.Table.get,
		alive:       c.Nodes.Hears,
		own:         v.ownLaggards,
		confirm:     v.confirm,
		seen:        map[raft.NodeID]process{},
		seenImage:   metadata.NewImage(),
		behind:      replicas{},
	}
	v.balancer = &balancer{
		node:   v.node,
		nodes:  c.Nodes,
		groups: c.Replicas.Groups,
		image:  c.Machine.Image,
		logger: c.Logger,
		failed: map[raft.GroupID]time.Time{},
	}
	v.Elections = &Elections{peers: c.Peers, image: c.Machine.Image, leader: c.Table.get, balancer: v.balancer}
	peer.Handle(c.Peers, leadersService, c.Table.serve)
	peer.Handle(c.Peers, inSyncService, v.laggards.serveISR)
	peer.Handle(c.Peers, electionsService, v.Elections.serve)
	peer.Handle(c.Peers, quorumService, v.Quorum.serve)
	return v
}

// tendInterval is how often a broker acts on the verdicts about nodes.
const tendInterval = time.Second

// Run exchanges news with the other brokers and balances the leaderships, until ctx ends. ready is
// closed when the broker serves clients.
func (v *View) Run(ctx context.Context, ready <-chan struct{}) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { v.announce(ctx, v.nodes.Brokers, v.peers) })
	wg.Go(func() { v.laggards.run(ctx, ready, v.nodes.Brokers, v.peers) })
	wg.Go(func() { v.balancer.run(ctx) })
	wg.Go(func() { timers.Every(ctx, tendInterval, func() { v.yield(ctx) }) })
	timers.Every(ctx, tendInterval, func() { v.askUnheard(ctx) })
}

// askUnheard asks the brokers behind a broken link what they lead. Their announcements get here only while
// they have a route too, and this node's replicas do not hear them.
func (v *View) askUnheard(ctx context.Context) {
	if routed := v.nodes.Routed(time.Now()); len(routed) > 0 {
		v.ask(ctx, routed, v.peers)
	}
}

// Learn gets the news that a starting broker has missed. It waits up to timeout for the leaders of
// the broker's own partitions.
func (v *View) Learn(ctx context.Context, timeout time.Duration) {
	v.ask(ctx, v.nodes.Brokers(), v.peers)
	poll(ctx, timeout, v.allLed)
	v.laggards.update(ctx, v.laggards.newRound(), v.nodes.Brokers(), v.peers)
}

// OwnReplicas returns the part of this node's report that is about its replicas.
func (v *View) OwnReplicas() nodes.Replicas {
	own := nodes.Replicas{OutOfService: map[raft.GroupID]struct{}{}, NotLed: v.notLed()}
	for _, id := range v.replicas.OutOfService() {
		own.OutOfService[id] = struct{}{}
	}
	return own
}

// poll waits until done returns true, timeout has passed, or ctx ends.
func poll(ctx context.Context, timeout time.Duration, done func() bool) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for !done() {
		if !timers.Sleep(ctx, 5*time.Millisecond) {
			return
		}
	}
}

// allLed reports whether this broker knows a leader for each of its partitions.
func (v *View) allLed() bool {
	if v.Image().TopicByID(metadata.CoordinatorTopic) == nil {
		return false // the cluster is still being created
	}
	if v.metadata.Joining() {
		return false // this node has no vote on the metadata yet
	}
	for id := range v.replicas.Assigned() {
		if !v.serves(v.get(id)) {
			return false
		}
	}
	return true
}

// State returns this broker's view of a node.
func (v *View) State(node raft.NodeID) nodestate.State {
	s := v.nodes.State(node, time.Now())
	if !s.LeadsFrom.IsZero() && len(v.ledBy(node)) > 0 {
		s.LeadsFrom = time.Time{}
	}
	return s
}

// Image returns the cluster's metadata.
func (v *View) Image() *metadata.Image { return v.machine.Image() }

// Controller returns the leader of the metadata group.
func (v *View) Controller() raft.NodeID { return v.metadata.Leadership().Leader }

// Alive implements handler.Metadata.
func (v *View) Alive(node raft.NodeID) bool { return v.nodes.Alive(node) }

// InService implements handler.Metadata.
func (v *View) InService(node raft.NodeID, topic metadata.TopicID, p int32) bool {
	return v.nodes.InService(node, groupOf(topic, p))
}

// InSync reports whether a replica is in service and has recently had all records of its leader.
func (v *View) InSync(node raft.NodeID, topic metadata.TopicID, p int32) bool {
	return v.InService(node, topic, p) && !v.laggards.has(node, groupOf(topic, p))
}

// Leader returns the leader of a partition, or NoNode if it is unknown. The Table keeps the last
// leader until there is another, but that node may have stepped down, or its replica may be out of service.
func (v *View) Leader(topic metadata.TopicID, p int32) raft.Leadership {
	id := groupOf(topic, p)
	l := v.get(id)
	if l.Leader == v.node && !v.leads(id) || v.nodes.Disowns(id, l) {
		return raft.Leadership{Leader: raft.NoNode, Epoch: l.Epoch}
	}
	return l
}

// HasLeader reports whether a partition has a leader that works.
func (v *View) HasLeader(id raft.GroupID) bool {
	leader := v.Leader(id.Topic, id.Partition).Leader
	return leader != raft.NoNode && v.Alive(leader)
}

func (v *View) leads(id raft.GroupID) bool {
	g := v.replicas.Group(id)
	return g != nil && g.Leadership().Leader == v.node
}

// LeadsAny reports whether this node leads a partition or a coordinator shard.
func (v *View) LeadsAny() bool {
	for id := range v.led() {
		if v.leads(id) {
			return true
		}
	}
	return false
}
