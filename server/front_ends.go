package server

import (
	"slices"

	"balsa/internal/httpserver"
	"balsa/internal/memory"
	"balsa/server/access"
	"balsa/server/amqp"
	"balsa/server/auth/tlsfiles"
	"balsa/server/config"
	"balsa/server/kafka/gateway"
	"balsa/server/kafka/handler"
	"balsa/server/kafka/network"
	"balsa/server/platform/resources"
	"balsa/server/queue/delivery"
	"balsa/server/queue/push"
	"balsa/server/registry"
	"balsa/server/sqs"
)

// frontEnds are the ways into the broker.
type frontEnds struct {
	descriptors resources.Descriptors
	listeners   []*clientListener // at least one once open
	anonymous   access.AnonymousListeners
	kafka       *network.Listener
	requests    *handler.Dispatcher
	gateway     *gateway.Gateway   // lets the front ends in this process reach every node
	sqs         *httpserver.Server // nil without config.SQSListen
	sqsHandler  *sqs.Handler       // likewise
	admin       *httpserver.Server // for administrators, probes and Prometheus; nil: there is none

	push         *push.Service
	amqp         *amqp.Server
	amqpListener *clientListener    // nil without config.AMQPListen
	management   *httpserver.Server // nil without config.AMQPManagementListen

	registry     *registry.Registry
	registryPort *httpserver.Server // nil without config.RegistryListen

	certificates map[tlsfiles.Files]*tlsfiles.Store // listeners with the same files share them

	failed chan error // has the error of the first socket that could accept no more
}

func (f *frontEnds) fail(err error) {
	select {
	case f.failed <- err:
	default:
	}
}

// allListeners returns the listeners for clients of Kafka and AMQP.
func (f *frontEnds) allListeners() []*clientListener {
	if f.amqpListener == nil {
		return f.listeners
	}
	return append(slices.Clip(f.listeners), f.amqpListener)
}

// openKafka creates the handlers of Kafka's requests, the listener and the gateway.
func (s *Server) openKafka() error {
	authentication, err := s.authentication()
	if err != nil {
		return err
	}
	deliveries := delivery.NewMemory(memory.Deliveries.Bytes())
	s.frontEnds.requests = handler.NewDispatcher(&handler.Broker{
		Node:          s.node,
		SASL:          authentication,
		Authorizer:    s.guard.authorizer,
		Audit:         s.guard.audit,
		Owners:        s.guard.owners,
		Metadata:      s.leaders,
		OwnAddress:    s.ownAddress(),
		Controller:    s.control,
		Elections:     s.leaders.Elections,
		Quorum:        s.leaders.Quorum,
		Coordinator:   s.coordinator,
		ProducerIDs:   s.producerIDs,
		Transactions:  s.remote.Transactions,
		Markers:       s.remote.MarkerWriter,
		Partitions:    handler.LocalPartitions(s.manager),
		Hurry:         s.manager.Hurry,
		Configs:       s.resolver,
		AutoCreate:    func() bool { return s.resolver.AutoCreates(s.Image()) },
		LogLevel:      s.logLevel(),
		LogDir:        s.config.DataDir,
		DiskUsage:     s.storage.disk.ForClients,
		ArchiveOnly:   s.manager.ArchiveOnly,
		Health:        s.health,
		History:       s.lastHour,
		Traffic:       s.exchangeTraffic,
		SQSPort:       s.sqsPort,
		Registry:      s.registryAnswerer,
		FetchMaxBytes: int(s.config.FetchMaxBytes),
		FetchSessions: s.config.FetchSessionCacheSize,
		ShareMemory:   deliveries,
		PushedTo:      s.pushedTo,
		ShareSessions: s.config.MaxShareSessions,
		RackAware:     s.config.ReplicaSelector == config.RackAwareReplicaSelector,
		Isolation:     s.contact,
		Starting:      s.stage.refusing.Load,
		Unavailable:   s.unavailable,
		NodeState:     s.leaders.State,
		Tracer:        s.tracer,
		Bounds:        s.bounds,

		MaxConnections: s.maxConnections,
	})
	s.openPush(deliveries)
	s.frontEnds.gateway = gateway.New(gateway.Config{
		Node:    s.node,
		Local:   s.frontEnds.requests,
		Peers:   s.peers,
		Trusted: s.trustsPeers(),
		Image:   s.machine.Image,
		Leader:  s.leaders.Leader,
		Alive:   s.nodes.Reaches,
		Shard:   s.coordinator.Shard,
	})
	s.frontEnds.kafka, err = network.NewListener(s.listenerConfig(), s.frontEnds.requests, s.logger)
	return err
}

// listenerConfig returns the limits for the connections of Kafka clients.
func (s *Server) listenerConfig() network.ListenerConfig {
	c := network.DefaultListenerConfig()
	c.Limits = s.connectionLimits
	c.MaxConnections = s.config.MaxConnections
	c.MaxConnectionsPerIP = s.config.MaxConnectionsPerIP
	c.MaxUnauthenticated = s.config.MaxUnauthenticated
	c.MaxUnauthenticatedPerIP = s.config.UnauthenticatedIP
	c.AuthenticationTimeout = s.config.AuthenticationTimeout
	c.IdleTimeout = s.config.ConnectionsMaxIdle
	c.MaxInFlightRequests = s.config.MaxInFlight
	c.MaxRequestBytes = int(s.config.MaxRequestBytes)
	c.QueuedMaxBytes = s.config.QueuedMaxBytes
	return c
}
