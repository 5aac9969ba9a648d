package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"runtime"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/histogram"
	"balsa/internal/httpserver"
	"balsa/log"
	"balsa/log/journal"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/access"
	"balsa/server/acl"
	"balsa/server/cluster"
	"balsa/server/clusterca"
	"balsa/server/config"
	"balsa/server/controller"
	"balsa/server/coordinator"
	"balsa/server/delivery"
	"balsa/server/gateway"
	"balsa/server/handler"
	"balsa/server/internal/logins"
	"balsa/server/internal/ownership"
	"balsa/server/network"
	"balsa/server/partition"
	"balsa/server/peer"
	"balsa/server/sqs"
	"balsa/server/trace"
)

// Server is one broker. Create it with New and call Run once.
type Server struct {
	// Version is that of the program, for its metrics. Set it before Run.
	Version string

	config config.Config
	logger *slog.Logger
	node   raft.NodeID

	lock      io.Closer         // on the data directory
	listeners []*clientListener // at least one once open
	host      *raft.Host
	peers     *peer.Peers // typed calls to the other brokers, over host
	peerTLS   *peer.TLS   // for the connections between brokers; nil: they have none
	machine   *cluster.Machine
	metadata  *raft.Metadata
	resolver  *cluster.Resolver

	controller  *controller.Controller
	coordinator *coordinator.Host
	manager     *partition.Manager
	journal     *journal.Journal
	syncer      *raft.Syncer
	syncs       *histogram.Recent // of journal and syncer
	listener    *network.Listener
	sqs         *httpserver.Server // nil without config.SQSListen
	sqsHandler  *sqs.Handler       // likewise
	admin       *httpserver.Server // for administrators, probes and Prometheus; nil: there is none
	leaders     *leaderTable
	producerIDs *controller.ProducerIDs
	markers     *markers
	balancer    *balancer
	elections   *elections
	quorum      *quorum
	disk        *diskGuard
	outages     *outages
	laggards    *laggards
	reassigner  *reassigner
	joins       *joins
	members     *metadataMembers
	queues      *queues
	extents     *extents
	security    *security
	requests    *handler.Dispatcher
	authorizer  func() *acl.Authorizer // nil: ACLs are not enforced
	owners      *ownership.Registry    // likewise
	audit       *access.Audit          // of users; nil without authorizer
	logins      *logins.Ledger
	gateway     *gateway.Gateway
	identity    identity // read from the data directory at the start
	descriptors descriptors
	names       *names
	tracer      *trace.Tracer // nil: there are no traces

	hasAdmin   chan struct{} // closed when createAdmin has ended
	initial    Initial       // set before Run
	hasInitial chan struct{} // closed when createInitial has ended
	ready      chan struct{}
	stopping   atomic.Bool  // Run hands the leaderships over
	elected    atomic.Int64 // elections that this node has won
}

// New opens a broker's data directory and its sockets, so that problems with them are found at
// once. If Run is not called, call Close. Listen addresses may have port 0; see Addr.
func New(c config.Config, logger *slog.Logger) (*Server, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	tracer, err := newTracer(&c, logger)
	if err != nil {
		return nil, err
	}
	security, err := openSecurity(&c, logger)
	if err != nil {
		return nil, err
	}
	s := &Server{
		security: security, logins: logins.New(),
		config: c, logger: logger, node: raft.NodeID(c.NodeID), machine: cluster.NewMachine(),
		resolver: cluster.NewResolver(&c), leaders: newLeaderTable(raft.NodeID(c.NodeID)),
		disk: &diskGuard{dir: c.DataDir, logger: logger.With("node", c.NodeID)}, ready: make(chan struct{}), hasAdmin: make(chan struct{}), hasInitial: make(chan struct{}),
		descriptors: divideDescriptors(descriptorLimit()), names: newNames(logger), tracer: tracer,
	}
	s.machine.Observe(s.logins)
	s.descriptors.warn(descriptorLimit(), c.MaxConnections, logger)
	if err := s.open(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Server) open() error {
	fs := vfs.OS{}
	metadata := filepath.Join(s.config.DataDir, metadataDir)
	if err := fs.MkdirAll(metadata); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	lock, err := fs.Lock(filepath.Join(s.config.DataDir, "lock"))
	if err != nil {
		return fmt.Errorf("lock data directory %s: %w", s.config.DataDir, err)
	}
	s.lock = lock
	if s.peerTLS, err = openPeerTLS(&s.config, s.logger); err != nil {
		return err
	}
	if s.security != nil && s.peerTLS != nil {
		s.peerTLS.Protocols = map[string]func(context.Context, *tls.Conn){clusterca.Protocol: s.security.serveJoin}
	}
	s.identity, err = claimDataDir(fs, s.config.DataDir, s.node, s.config.Join != "", func() error {
		return checkUnknown(s.peerTLS, s.node, s.otherPeers())
	})
	if err != nil {
		return err
	}
	if err := s.openListeners(); err != nil {
		return err
	}
	if err := s.openHost(); err != nil {
		return err
	}
	s.producerIDs = controller.NewProducerIDs(s.node, func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		return s.controller.Do(ctx, req)
	})
	s.markers = newMarkers(s.machine.Image, s.Leader, s.peers, s.logger)
	if err := s.openReplicas(fs); err != nil {
		return err
	}
	s.host.Handle(partition.CleanedService, s.manager.ServeCleaned)
	peer.Handle(s.peers, markersService, s.markerWriter().serve)
	peer.Handle(s.peers, transactionsService, s.transactions().serve)
	peer.Handle(s.peers, floorsService, s.queues.serve)
	s.outages = newOutages(s.node, s.manager.OutOfService)
	peer.Handle(s.peers, outagesService, s.outages.serve)
	s.laggards = newLaggards(s)
	peer.Handle(s.peers, laggardsService, s.laggards.serve)
	if err := s.openMetadata(metadata); err != nil {
		return err
	}
	s.balancer = &balancer{
		node: s.node, host: s.host, groups: s.manager.Groups, image: s.machine.Image, logger: s.logger,
		notBefore: map[raft.GroupID]time.Time{},
	}
	s.elections = &elections{
		peers: s.peers, image: s.machine.Image, leader: s.leaders.get, balancer: s.balancer,
	}
	peer.Handle(s.peers, electionsService, s.elections.serve)
	s.quorum = &quorum{peers: s.peers, group: s.metadata}
	peer.Handle(s.peers, quorumService, s.quorum.serve)
	s.reassigner = newReassigner(s.node, s.logger)
	s.reassigner.groups, s.reassigner.group, s.reassigner.image = s.manager.Groups, s.manager.Group, s.machine.Image
	s.reassigner.outages, s.reassigner.tell = s.outages, s.controller.Do
	if err := s.openListener(); err != nil {
		return err
	}
	if err := s.openSQS(); err != nil {
		return err
	}
	return s.openAdmin()
}

// openReplicas creates the hosts of this node's coordinator shards and partitions.
func (s *Server) openReplicas(fs vfs.FS) error {
	s.syncer = raft.NewSyncer(syncConcurrency)
	shares := &shareStates{peers: s.peers, image: s.machine.Image, leader: s.Leader}
	createTopics := func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		return awaitingController{s.controller, s}.Do(ctx, req)
	}
	letters := &deadLetters{
		peers: s.peers, image: s.machine.Image, leader: s.Leader, logger: s.logger, create: createTopics,
	}
	var err error
	s.coordinator, err = coordinator.New(coordinator.Config{
		Node: s.node, Group: groupConfig(s.config.Groups, s.config.Log), Image: s.machine.Image, Resolver: s.resolver,
		Txn: transactionConfig(s.config.Transactions), ProducerIDs: s.producerIDs, Complete: s.markers.complete,
		Shares: shares, CreateTopics: createTopics, Keeps: s.keeps, CommitTimeout: coordinator.DefaultCommitTimeout, Logger: s.logger,
	})
	if err != nil {
		return err
	}
	if s.journal, err = journal.Open(journal.Config{FS: fs, Root: s.config.DataDir, Logger: s.logger, FileBytes: s.disk.journalFile()}); err != nil {
		return err
	}
	s.syncs = histogram.NewRecent(s.syncer.Times(), s.journal.SyncTimes())
	s.manager, err = partition.NewManager(partition.ManagerConfig{
		Node: s.node, Dir: s.config.DataDir, FS: fs, OpenFiles: log.NewOpenFiles(s.descriptors.segments), Syncer: s.syncer, Journal: s.journal, Host: s.host, Resolver: s.resolver,
		Shards: s.coordinator, DeadLetters: letters, Logger: s.logger, Now: time.Now, RetentionCheck: s.config.RetentionCheck,
		Rejoining: s.identity.Joining, QueueSegmentBytes: s.disk.queueSegment(), OnLeadership: s.leadershipChanged,
		Verdict: s.verdict,
	})
	if err != nil {
		return err
	}
	shares.partitions, letters.partitions = s.manager, s.manager
	s.queues = &queues{
		peers: s.peers, partitions: s.manager, committed: s.coordinator.Committed, image: s.machine.Image, brokers: s.brokers,
		logger: s.logger,
	}
	s.extents = &extents{peers: s.peers, partitions: s.manager, brokers: s.brokers, alive: s.host.Alive}
	peer.Handle(s.peers, extentsService, s.extents.serve)
	s.host.SetRepairer(s.manager)
	peer.Handle(s.peers, shareStatesService, shares.serve)
	peer.Handle(s.peers, deadLettersService, letters.serve)
	return nil
}

// shareMemory bounds the bytes of records that share fetches hold in memory on this node.
const shareMemory = 256 << 20

// syncConcurrency bounds the fsyncs under way. It is high enough for the file system to merge their
// journal commits, and low enough to avoid hundreds of threads.
var syncConcurrency = max(32, 8*runtime.NumCPU())

func (s *Server) openListener() error {
	authentication, err := s.authentication()
	if err != nil {
		return err
	}
	authorizer, audit, err := s.authorisation()
	if err != nil {
		return err
	}
	s.authorizer, s.audit = authorizer, audit
	s.owners = s.newOwners()
	s.requests = handler.NewDispatcher(&handler.Broker{
		Authorizer: authorizer, Audit: audit, Owners: s.owners,
		SASL: authentication,
		Node: s.node, Metadata: s, Controller: awaitingController{s.controller, s}, Coordinator: s.coordinator,
		Elections: s.elections, Quorum: s.quorum,
		ProducerIDs: s.producerIDs, Transactions: s.transactions(), Markers: s.markerWriter(),
		Partitions: handler.LocalPartitions(s.manager), Configs: s.resolver, AutoCreate: s.config.AutoCreate,
		LogLevel: s.logLevel(), LogDir: s.config.DataDir, DiskUsage: s.disk.forClients, Health: s.health, SQSPort: s.sqsPort,
		FetchMaxBytes: int(s.config.FetchMaxBytes), ShareMemory: delivery.NewMemory(shareMemory), FetchSessions: s.config.FetchSessionCacheSize,
		ShareSessions: s.config.MaxShareSessions,
		RackAware:     s.config.ReplicaSelector == config.RackAwareReplicaSelector, Tracer: s.tracer,
	})
	s.gateway = gateway.New(gateway.Config{
		Node: s.node, Local: s.requests, Peers: s.peers, Trusted: !s.config.Authorize || s.config.PeerTLSMode() == config.PeerTLSRequired,
		Image: s.machine.Image, Leader: s.Leader, Alive: s.host.Alive,
		Shard: s.coordinator.Shard,
	})
	c := network.DefaultListenerConfig()
	c.MaxConnections, c.MaxRequestBytes = s.config.MaxConnections, int(s.config.MaxRequestBytes)
	c.MaxConnectionsPerIP = s.config.MaxConnectionsPerIP
	c.QueuedMaxBytes = requestMemory(s.config.QueuedMaxBytes, int64(s.config.MaxRequestBytes), nodeMemory())
	if c.QueuedMaxBytes < s.config.QueuedMaxBytes {
		s.logger.Info("queued-max-bytes is too much for this node's memory, using less",
			"queued-max-bytes", s.config.QueuedMaxBytes, "used", c.QueuedMaxBytes)
	}
	c.IdleTimeout, c.MaxInFlightRequests = s.config.ConnectionsMaxIdle, s.config.MaxInFlight
	c.AuthenticationTimeout = s.config.AuthenticationTimeout
	c.MaxUnauthenticated, c.MaxUnauthenticatedPerIP = s.config.MaxUnauthenticated, s.config.UnauthenticatedIP
	c.Limits = s.connectionLimits
	s.listener, err = network.NewListener(c, s.requests, s.logger)
	return err
}

func (s *Server) markerWriter() markerWriter {
	return markerWriter{partitions: s.manager, shards: s.coordinator}
}

func (s *Server) transactions() *transactions {
	return &transactions{
		peers: s.peers, coordinator: s.coordinator, image: s.machine.Image, leader: s.Leader,
	}
}

// Addr returns the address at which Kafka clients reach this broker, as host:port.
func (s *Server) Addr() string {
	e, err := s.listeners[0].endpoint()
	if err != nil {
		return s.listeners[0].sockets[0].Addr().String()
	}
	return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
}

// Ready returns a channel that is closed when the broker serves clients.
func (s *Server) Ready() <-chan struct{} { return s.ready }

// Client returns a client in this process, for the requests of a caller that the program itself has
// authenticated. The whole cluster serves it, and it needs no connection.
func (s *Server) Client(caller access.Caller) *gateway.Client { return s.gateway.Client(caller) }

// Image returns the cluster's metadata. It implements handler.Metadata.
func (s *Server) Image() *cluster.Image { return s.machine.Image() }

// Leader returns the leader of a partition as far as this broker knows. It implements
// handler.Metadata.
func (s *Server) Leader(topic cluster.TopicID, p int32) raft.Leadership {
	return s.leaders.get(raft.GroupID{Topic: topic, Partition: p})
}

// Alive reports whether a broker answers. It implements handler.Metadata.
func (s *Server) Alive(node raft.NodeID) bool { return s.host.Alive(node) }

// InService reports whether a broker answers and its replica of a partition is in service. It
// implements handler.Metadata.
func (s *Server) InService(node raft.NodeID, topic cluster.TopicID, p int32) bool {
	return s.host.Alive(node) && !s.outages.has(node, raft.GroupID{Topic: topic, Partition: p})
}

// Controller returns the leader of the metadata group. It implements handler.Metadata.
func (s *Server) Controller() raft.NodeID { return s.metadata.Leadership().Leader }

// Close releases what New opened. It is needed only if Run was not called.
func (s *Server) Close() error {
	var errs error
	if s.coordinator != nil {
		s.coordinator.Close()
	}
	if s.markers != nil {
		s.markers.close()
	}
	if s.producerIDs != nil {
		s.producerIDs.Close()
	}
	if s.manager != nil {
		errs = errors.Join(errs, s.manager.Close())
	}
	if s.journal != nil {
		errs = errors.Join(errs, s.journal.Close())
	}
	if s.metadata != nil {
		errs = errors.Join(errs, s.metadata.Close())
	}
	if s.host != nil {
		errs = errors.Join(errs, s.host.Close())
	}
	errs = errors.Join(errs, s.closeListeners(), s.sqs.Close(), s.admin.Close())
	s.logins.Close()
	if s.lock != nil {
		errs = errors.Join(errs, s.lock.Close())
	}
	return errs
}
