package membership

import (
	"context"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/nodes"
	"balsa/server/node/peer"
	"balsa/server/partition"
)

// Config has the parts of a broker that Members uses. All fields are required.
type Config struct {
	Node     *Node
	Host     *raft.Host
	Peers    *peer.Peers
	Metadata *raft.Metadata
	Replicas *partition.Manager
	Nodes    *nodes.Table
	// Watch returns the metadata, and a channel that is closed when it changes.
	Watch func() (*metadata.Image, <-chan struct{})
	// Control sends a request to the controller.
	Control func(context.Context, kmsg.Request) (kmsg.Response, error)
	// Serving reports whether the broker serves clients.
	Serving func() bool
	// JoinsWith reports whether the broker may join a cluster with these settings.
	JoinsWith func(metadata.Settings) bool
}

// Members keeps the members of the cluster and of its Raft groups up to date.
type Members struct {
	node       *Node
	host       *raft.Host
	metadata   *raft.Metadata
	replicas   *partition.Manager
	serving    func() bool
	watch      func() (*metadata.Image, <-chan struct{})
	joins      *joins
	voters     *metadataMembers
	reassigner *reassigner
	foreign    atomic.Bool   // see Foreign
	givenUp    chan struct{} // gets the order of `balsa cluster recover` to give the data directory up
}

// New returns Members that answer the brokers that ask to join. It dials the brokers that this
// node knew when it stopped.
func New(c Config) *Members {
	n := c.Node
	m := &Members{
		node: n, host: c.Host, metadata: c.Metadata, replicas: c.Replicas, serving: c.Serving, watch: c.Watch,
		givenUp: make(chan struct{}, 1),
	}
	m.joins = &joins{
		addressBook: n.book,
		node:        n.id,
		address:     n.settings.PeerAddress(),
		seeds:       n.seeds(),
		fromBackup:  n.identity.FromBackup,
		host:        c.Host,
		peers:       c.Peers,
		dialer:      n.Dialer,
		image:       n.image,
		cluster:     n.ClusterID,
		leader:      func() raft.NodeID { return c.Metadata.Leadership().Leader },
		members:     c.Metadata.Members,
		founding:    &n.founding,
		logger:      n.logger,
	}
	if n.Joining() {
		m.joins.joinsWith = c.JoinsWith
	}
	if n.SkippedRestore() {
		m.joins.advice = SkippedRestoreAdvice
	}
	if c.Metadata.Joining() && !n.Joining() { // its metadata was damaged
		m.joins.seeds = n.knownOthers() // the request makes the controller look at the replica
	} else if n.settings.Join == "" && !n.Joining() {
		m.joins.timeout = joinTimeout
	}
	m.voters = &metadataMembers{
		node:   n.id,
		group:  c.Metadata.Group,
		image:  n.image,
		recent: n.book.recent,
		alive:  c.Nodes.Hears,
		logger: n.logger,
	}
	for _, p := range n.settings.Peers {
		m.voters.first = append(m.voters.first, raft.NodeID(p.ID))
	}
	m.reassigner = newReassigner(n.id, n.logger)
	m.reassigner.groups = c.Replicas.Groups
	m.reassigner.group = c.Replicas.Group
	m.reassigner.image = n.image
	m.reassigner.outages = c.Nodes
	m.reassigner.unreadable = c.Host.WithUnreadable
	m.reassigner.tell = c.Control
	peer.Handle(c.Peers, joinService, m.joins.serve)
	for id := range n.book.lastSaved().Peers {
		c.Host.Connect(id)
	}
	return m
}

// Run does the background work until ctx ends.
func (m *Members) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() {
		if m.awaitFounders(ctx); ctx.Err() == nil {
			m.joins.run(ctx, func() bool { return m.serving() && !m.metadata.Joining() })
		}
	})
	wg.Go(func() { m.node.keepAddresses(ctx, m.watch) })
	wg.Go(func() { m.voters.run(ctx) })
	wg.Go(func() { m.reassigner.run(ctx) })
	for _, l := range m.node.settings.ClientListeners() {
		wg.Go(func() { m.node.names.checkAdvertised(ctx, l.Advertise) })
	}
	wg.Wait()
}

// LeadershipChanged notes that a local replica has another leader. It does not block.
func (m *Members) LeadershipChanged(id raft.GroupID, l raft.Leadership) {
	m.reassigner.leadershipChanged(id, l)
}

// FinishJoining ends a join. All replicas that were assigned to this node before must have been
// marked to join their groups. From now on the data directory belongs to this cluster.
func (m *Members) FinishJoining() error {
	n := m.node
	joined := identity{Version: identityVersion, NodeID: n.id, ClusterID: n.ClusterID(), LastStart: withoutJoin}
	joined.Founders = n.founding.storedFounders()
	if n.settings.Join != "" {
		joined.LastStart = withJoin
	}
	if err := m.replicas.EndRejoining(); err != nil || reflect.DeepEqual(joined, n.identity) {
		return err
	}
	return writeIdentity(n.fs, n.settings.DataDir, joined)
}
