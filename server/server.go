package server

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strconv"

	"balsa/internal/memory"
	"balsa/internal/throttle"
	"balsa/log/journal"
	"balsa/log/vfs"
	"balsa/protocol/rules/bounds"
	"balsa/raft"
	"balsa/server/access"
	"balsa/server/archive/archiver"
	"balsa/server/config"
	"balsa/server/console/sessions"
	"balsa/server/control/controller"
	"balsa/server/control/initial"
	"balsa/server/control/leadership"
	"balsa/server/control/membership"
	"balsa/server/control/remote"
	"balsa/server/coordinator"
	"balsa/server/kafka/gateway"
	"balsa/server/metadata"
	"balsa/server/monitor/status"
	"balsa/server/node/health"
	"balsa/server/node/nodes"
	"balsa/server/node/peer"
	"balsa/server/node/protection"
	"balsa/server/partition"
	"balsa/server/platform"
	"balsa/server/platform/resources"
	"balsa/server/scheduler"
	"balsa/server/stats/history"
	"balsa/server/stats/queuestate"
	"balsa/server/trace"
)

// Server is one broker. Create it with New and call Run once.
type Server struct {
	// Version is that of the program, for its metrics. Set it before Run.
	Version string

	config config.Config
	logger *slog.Logger
	tracer *trace.Tracer // nil: there are no traces

	// This node.
	node        raft.NodeID
	platform    platform.Platform
	identity    *membership.Node
	security    *membership.SecureNode // nil without config.Secure
	protections *protection.Node
	storage     storage

	// The cluster.
	host        *raft.Host
	machine     *metadata.Machine
	resolver    *metadata.Resolver
	metadata    *raft.Metadata
	nodes       *nodes.Table
	transport   *nodes.Transport
	clockGap    *nodes.ClockGap
	peers       *peer.Peers // typed calls to the other brokers, over transport
	leaderTable *leadership.Table
	contact     *leadership.Contact
	controller  *controller.Controller
	control     *leadership.AwaitingController // for the requests of clients, and of the broker itself

	// Partitions, groups and transactions.
	manager     *partition.Manager
	coordinator *coordinator.Host
	producerIDs *controller.ProducerIDs
	markers     *remote.Markers
	remote      remote.Services
	queueStates *queuestate.Service
	leaders     *leadership.View
	members     *membership.Members
	reporter    *nodes.Reporter
	scheduler   *scheduler.Scheduler
	lastHour    *history.Node

	archive *archiver.Archiver // nil without config.Archive

	// Clients.
	guard     guard
	bounds    *bounds.Guard
	frontEnds frontEnds
	stage     stages
	status    *status.Node
}

// storage is the data directory, with the parts that all its logs share.
type storage struct {
	lock    io.Closer
	fs      vfs.FS // that of the platform, or trash
	disk    *resources.Disk
	health  *health.Monitor
	logs    *health.WatchedFS
	budget  *throttle.Disk
	trash   *resources.Trash // nil on a simulated disk
	journal *journal.Journal
	syncer  *raft.Syncer
}

// New opens a broker's data directory and its sockets, so that problems with them are found at
// once. If Run is not called, call Close. Listen addresses may have port 0; see Addr.
func New(c config.Config, logger *slog.Logger) (*Server, error) {
	return NewOn(platform.OS(), c, logger)
}

// NewOn is New with another disk and network than those of the operating system.
func NewOn(p platform.Platform, c config.Config, logger *slog.Logger) (*Server, error) {
	if err := errors.Join(c.Validate(), metadata.CheckTopicDefaults(c.TopicDefaults)); err != nil {
		return nil, err
	}
	if err := checkCoordinatorConfig(&c); err != nil { // before a first start stores the cluster's founders
		return nil, err
	}
	protections, err := protection.Open(p.FS, &c)
	if err == nil {
		err = errors.Join(c.Validate(), c.CheckPeerPort())
	}
	if err != nil {
		return nil, err
	}
	fitToMemory(&c, memory.Limit(), logger)
	definitions, err := initial.ReadDefinitions(c.AMQPDefinitions, c.HasLogins())
	if err != nil {
		return nil, fmt.Errorf("amqp-definitions: %w", err)
	}
	tracer, err := newTracer(&c, logger)
	if err != nil {
		return nil, err
	}
	security, err := membership.OpenSecure(&c, logger)
	if err != nil {
		return nil, err
	}
	s := &Server{
		config:      c,
		platform:    p,
		logger:      logger,
		tracer:      tracer,
		node:        raft.NodeID(c.NodeID),
		security:    security,
		protections: protections,
		machine:     metadata.NewMachine(),
		resolver:    metadata.NewResolver(&c),
		guard:       guard{logins: sessions.NewLogins()},
		stage:       stages{hasAdmin: make(chan struct{}), hasInitial: make(chan struct{}), ready: make(chan struct{})},
	}
	s.frontEnds.descriptors = resources.DivideDescriptors(resources.DescriptorLimit())
	s.frontEnds.descriptors.Warn(resources.DescriptorLimit(), c.MaxConnections, logger)
	s.stage.joined, s.frontEnds.failed = make(chan struct{}), make(chan error, 1)
	s.stage.unfit = make(chan error, 1)
	s.stage.definitions, s.stage.triedDefinitions = definitions, make(chan struct{})
	s.machine.Observe(s.guard.logins)
	s.bounds = s.newBounds()
	if err := s.open(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// Addr returns the address at which Kafka clients reach this broker, as host:port.
func (s *Server) Addr() string {
	first := s.frontEnds.listeners[0]
	e, err := first.endpoint()
	if err != nil {
		return first.sockets[0].Addr().String()
	}
	return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
}

// Ready returns a channel that is closed when the broker serves clients.
func (s *Server) Ready() <-chan struct{} { return s.stage.ready }

// Client returns a client in this process, for the requests of a caller that the program itself has
// authenticated. The whole cluster serves it, and it needs no connection.
func (s *Server) Client(caller access.Caller) *gateway.Client {
	return s.frontEnds.gateway.Client(caller)
}

// Image returns the cluster's metadata.
func (s *Server) Image() *metadata.Image { return s.machine.Image() }

// Leader returns the leader of a partition as far as this broker knows.
func (s *Server) Leader(topic metadata.TopicID, p int32) raft.Leadership {
	return s.leaders.Leader(topic, p)
}

// Alive reports whether a broker answers.
func (s *Server) Alive(node raft.NodeID) bool { return s.nodes.Alive(node) }

// InService reports whether a broker answers and its replica of a partition is in service.
func (s *Server) InService(node raft.NodeID, topic metadata.TopicID, p int32) bool {
	return s.leaders.InService(node, topic, p)
}

// InSync reports whether a replica is in service and has nearly all records of its leader.
func (s *Server) InSync(node raft.NodeID, topic metadata.TopicID, p int32) bool {
	return s.leaders.InSync(node, topic, p)
}

// Controller returns the leader of the metadata group.
func (s *Server) Controller() raft.NodeID { return s.leaders.Controller() }

// Close releases the resources that New opened. It is needed only if Run was not called.
func (s *Server) Close() error {
	var errs error
	if s.coordinator != nil {
		s.coordinator.Close()
	}
	if s.markers != nil {
		s.markers.Close()
	}
	if s.producerIDs != nil {
		s.producerIDs.Close()
	}
	if s.manager != nil {
		errs = errors.Join(errs, s.manager.Close())
	}
	errs = errors.Join(errs, s.archive.Close())
	if s.storage.journal != nil {
		errs = errors.Join(errs, s.storage.journal.Close())
	}
	if s.metadata != nil {
		errs = errors.Join(errs, s.metadata.Close())
	}
	if s.host != nil {
		errs = errors.Join(errs, s.host.Close())
	}
	errs = errors.Join(errs, s.closeListeners(), s.frontEnds.sqs.Close(), s.frontEnds.admin.Close())
	errs = errors.Join(errs, s.frontEnds.management.Close(), s.frontEnds.registryPort.Close())
	s.guard.logins.Close()
	if s.storage.lock != nil {
		errs = errors.Join(errs, s.storage.lock.Close())
	}
	return errs
}
