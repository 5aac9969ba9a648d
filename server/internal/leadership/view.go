package leadership

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"balsa/internal/rules/nodestate"
	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/controller"
	"balsa/server/handler"
	"balsa/server/internal/health"
	"balsa/server/partition"
	"balsa/server/peer"
)

// Config has the parts of a broker that a View observes. All fields are required.
type Config struct {
	Table      *Table
	Host       *raft.Host
	Peers      *peer.Peers
	Relay      *RelayTransport
	Machine    *cluster.Machine
	Metadata   *raft.Metadata
	Controller *controller.Controller
	Replicas   *partition.Manager
	Health     *health.Monitor
	Logger     *slog.Logger
}

// View is a broker's view of the cluster's leaders and replicas.
type View struct {
	*Table
	Outages   *Outages
	Elections *Elections
	Quorum    *Quorum
	Control   *AwaitingController
	Contact   *Contact

	host     *raft.Host
	peers    *peer.Peers
	relay    *RelayTransport
	machine  *cluster.Machine
	metadata *raft.Metadata
	replicas *partition.Manager
	health   *health.Monitor
	laggards *laggards
	balancer *balancer
	hearsay  *hearsay
}

var _ handler.Metadata = (*View)(nil)

// New returns a View that answers the other brokers.
func New(c Config) *View {
	v := &View{
		Table:    c.Table,
		Outages:  newOutages(c.Peers.Node(), c.Replicas.OutOfService),
		Quorum:   &Quorum{peers: c.Peers, group: c.Metadata},
		host:     c.Host,
		peers:    c.Peers,
		relay:    c.Relay,
		machine:  c.Machine,
		metadata: c.Metadata,
		replicas: c.Replicas,
		health:   c.Health,
	}
	c.Table.assigned = func(id raft.GroupID) bool {
		p, _ := v.Image().Partition(id.Topic, id.Partition)
		return slices.Contains(p.Replicas, v.node)
	}
	v.Outages.notLed = c.Table.notLed
	v.Control = &AwaitingController{controller: c.Controller, view: v, apis: handler.Facts()}
	v.laggards = &laggards{
		incarnation: c.Host.Incarnation,
		image:       c.Machine.Image,
		leader:      c.Table.get,
		alive:       c.Host.Alive,
		own:         v.ownLaggards,
		confirm:     v.confirm,
		seen:        map[raft.NodeID]process{},
		seenImage:   cluster.NewImage(),
		behind:      replicas{},
	}
	v.balancer = &balancer{
		node:   v.node,
		host:   c.Host,
		groups: c.Replicas.Groups,
		image:  c.Machine.Image,
		logger: c.Logger,
		disk:   c.Health.Of,
		failed: map[raft.GroupID]time.Time{},
	}
	v.Elections = &Elections{peers: c.Peers, image: c.Machine.Image, leader: c.Table.get, balancer: v.balancer}
	v.Contact = &Contact{
		peers: c.Peers, group: c.Metadata, machine: c.Machine, alive: c.Host.Alive, leadsAny: v.leadsAny,
		withdrawn: func() bool { return c.Health.Withdrawn() || c.Host.Refusal() != nil },
		logger:    c.Logger, inRound: make(chan struct{}, 1),
	}
	v.hearsay = &hearsay{
		peers: c.Peers, table: c.Table, brokers: v.Brokers, alive: c.Host.Alive, found: c.Relay.setRoutes,
	}
	peer.Handle(c.Peers, readIndexService, v.Contact.serve)
	peer.Handle(c.Peers, followerReadService, v.Contact.serveFollower)
	peer.Handle(c.Peers, hearsayService, v.hearsay.serve)
	peer.Handle(c.Peers, leadersService, c.Table.serve)
	peer.Handle(c.Peers, outagesService, v.Outages.serve)
	peer.Handle(c.Peers, laggardsService, v.laggards.serve)
	peer.Handle(c.Peers, inSyncService, v.laggards.serveISR)
	peer.Handle(c.Peers, electionsService, v.Elections.serve)
	peer.Handle(c.Peers, quorumService, v.Quorum.serve)
	peer.Handle(c.Peers, metadataService, serveMetadata)
	return v
}

// Run exchanges news with the other brokers and balances the leaderships, until ctx ends. ready is
// closed when the broker serves clients.
func (v *View) Run(ctx context.Context, ready <-chan struct{}) {
	var wg sync.WaitGroup
	wg.Go(func() { v.announce(ctx, v.Brokers, v.peers) })
	wg.Go(func() { v.Outages.run(ctx, v.Brokers, v.peers) })
	wg.Go(func() { v.laggards.run(ctx, ready, v.Brokers, v.peers) })
	wg.Go(func() { v.balancer.run(ctx) })
	wg.Go(func() { timers.Every(ctx, contactInterval, func() { v.yield(ctx) }) })
	wg.Go(func() { timers.Every(ctx, contactInterval, func() { v.balancer.records.check(v) }) })
	wg.Go(func() { v.Contact.run(ctx, ready) })
	wg.Go(func() { v.Contact.watchStaleness(ctx, ready) })
	wg.Go(func() { timers.Every(ctx, contactInterval, func() { v.Control.absences.check(v) }) })
	wg.Go(func() { v.hearsay.run(ctx) })
	wg.Wait()
}

// Learn gets the news that a starting broker has missed. It waits up to timeout for the leaders of
// the broker's own partitions.
func (v *View) Learn(ctx context.Context, timeout time.Duration) {
	v.Outages.update(ctx, v.Brokers, v.peers) // or replicas that have to join would count as in sync
	v.ask(ctx, v.Brokers(), v.peers)
	poll(ctx, timeout, v.allLed)
	v.laggards.update(ctx, v.laggards.newRound(), v.Brokers(), v.peers)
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
	if v.Image().Topics[cluster.CoordinatorTopic] == nil {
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
	r, s := v.balancer.records.of(node), nodestate.State{Disk: v.health.Of(node), Demoted: v.Image().Demoted(node)}
	if !v.Alive(node) {
		s.DownSince, s.DownEarlier = r.downSince, !r.seen
	} else if !r.wellSince.IsZero() && r.flaps(time.Now()) && len(v.ledBy(node)) == 0 {
		s.LeadsFrom = r.probationEnd()
	}
	return s
}

// Image returns the cluster's metadata.
func (v *View) Image() *cluster.Image { return v.machine.Image() }

// Brokers returns the ids of all registered brokers.
func (v *View) Brokers() []raft.NodeID { return slices.Collect(maps.Keys(v.Image().Brokers)) }

// Controller returns the leader of the metadata group.
func (v *View) Controller() raft.NodeID { return v.metadata.Leadership().Leader }

// Alive reports whether a broker answers this one, or another broker that does. A withdrawn broker
// is not alive.
func (v *View) Alive(node raft.NodeID) bool {
	return v.relay.Reaches(node) && (node != v.node || !v.health.Withdrawn())
}

// InService reports whether a broker answers and its replica of a partition is in service.
func (v *View) InService(node raft.NodeID, topic cluster.TopicID, p int32) bool {
	return v.host.Alive(node) && !v.Outages.Has(node, groupOf(topic, p))
}

// InSync reports whether a replica is in service and has recently had all records of its leader.
func (v *View) InSync(node raft.NodeID, topic cluster.TopicID, p int32) bool {
	return v.InService(node, topic, p) && !v.laggards.has(node, groupOf(topic, p))
}

// Leader returns the leader of a partition, or NoNode if it is unknown. The Table keeps the last
// leader until there is another, but that node may have stepped down, or its replica may be out of service.
func (v *View) Leader(topic cluster.TopicID, p int32) raft.Leadership {
	id := groupOf(topic, p)
	l := v.get(id)
	if l.Leader == v.node && !v.leads(id) || v.Outages.disowns(id, l) {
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

// leadsAny reports whether this node leads a partition or a coordinator shard.
func (v *View) leadsAny() bool {
	for id := range v.led() {
		if v.leads(id) {
			return true
		}
	}
	return false
}
