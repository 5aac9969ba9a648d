// Package status describes this node to those who watch it: its health for commands, its checks for probes,
// its metrics, the depths of its queues, its clients, and the samples for the history.
//
// It only reads, and sees partitions through package observe. So no part of the node depends on what it
// returns. All methods are safe for concurrent use.
package status

import (
	"context"
	"log/slog"
	"time"

	"balsa/internal/histogram"
	"balsa/internal/httpserver"
	"balsa/internal/timers"
	"balsa/log/journal"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/nodestate"
	"balsa/raft"
	"balsa/server/access/ownership"
	"balsa/server/amqp"
	"balsa/server/archive/archiver"
	"balsa/server/auth/tlsfiles"
	"balsa/server/config"
	"balsa/server/control/leadership"
	"balsa/server/control/remote"
	"balsa/server/coordinator"
	"balsa/server/kafka/handler"
	"balsa/server/kafka/network"
	"balsa/server/metadata"
	"balsa/server/node/nodes"
	"balsa/server/node/peer"
	"balsa/server/partition"
	"balsa/server/platform/resources"
	"balsa/server/scheduler"
	"balsa/server/sqs"
	"balsa/server/trace"
)

// Config has the parts of a broker that a Node reads. All fields are required, unless they say otherwise.
type Config struct {
	Settings *config.Config
	Version  func() string // of the program
	Logger   *slog.Logger

	// The disk.
	Disk    *resources.Disk
	Syncer  *raft.Syncer
	Journal *journal.Journal

	// The cluster.
	Host     *raft.Host
	Machine  *metadata.Machine
	Resolver *metadata.Resolver
	Nodes    *nodes.Table
	Peers    *peer.Peers
	Trusted  bool // other nodes may ask for this node's clients
	Leaders  *leadership.View

	// Partitions and groups.
	Replicas    *partition.Manager
	Coordinator *coordinator.Host
	Extents     *remote.Extents
	Scheduler   *scheduler.Scheduler
	Archive     *archiver.Archiver // may be nil
	Tracer      *trace.Tracer      // may be nil

	// Clients.
	Addr, AMQPAddr  string
	Unavailable     func() string // why the node serves no clients, apart from an isolation
	AdmitsAnonymous bool
	Owners          *ownership.Registry // nil: ACLs are not enforced
	Bounds          *bounds.Guard
	Certificates    []*tlsfiles.Store
	MaxConnections  func() int
	Kafka           *network.Listener
	Requests        *handler.Dispatcher
	SQS             *httpserver.Server // may be nil
	SQSHandler      *sqs.Handler       // likewise
	Registry        *httpserver.Server // likewise
	RegistryCalls   func() map[string]int64
	AMQP            *amqp.Server
}

// Node is the status of one broker.
type Node struct {
	config  Config
	id      raft.NodeID
	started time.Time
	syncs   *histogram.Recent // of the journal and the segments
}

// New returns a Node that tells the consoles of other nodes of its clients. Start Run as well.
func New(c Config) *Node {
	n := &Node{
		config: c, id: c.Host.Node(), started: time.Now(),
		syncs: histogram.NewRecent(c.Syncer.Times(), c.Journal.SyncTimes()),
	}
	peer.Handle(c.Peers, connectionsService, n.tellClients)
	return n
}

// syncsInterval is the length of the intervals in which the times of fsyncs are kept.
const syncsInterval = time.Minute

// Run forgets old times of fsyncs until ctx ends.
func (n *Node) Run(ctx context.Context) { timers.Every(ctx, syncsInterval, n.syncs.Mark) }

func (n *Node) image() *metadata.Image { return n.config.Machine.Image() }

func (n *Node) diskCondition() nodestate.Condition { return n.config.Nodes.Disk(n.id, time.Now()) }
