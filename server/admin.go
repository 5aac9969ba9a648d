package server

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"syscall"

	"balsa/server/config"
	"balsa/server/monitor/admin"
	"balsa/server/monitor/status"
)

// openStatus creates the part that describes this node to commands, probes, Prometheus and the console.
func (s *Server) openStatus() error {
	certificates := slices.Collect(maps.Values(s.frontEnds.certificates))
	if peers := s.identity.Dialer.TLS; peers != nil {
		certificates = append(certificates, peers.Files)
	}
	s.status = status.New(status.Config{
		Settings: &s.config, Version: func() string { return s.Version }, Logger: s.logger,
		Disk: s.storage.disk, Syncer: s.storage.syncer, Journal: s.storage.journal,
		Host: s.host, Machine: s.machine, Resolver: s.resolver, Nodes: s.nodes, Peers: s.peers,
		Trusted: s.trustsPeers(), Leaders: s.leaders,
		Replicas: s.manager, Coordinator: s.coordinator, Extents: s.remote.Extents, Scheduler: s.scheduler,
		Archive: s.archive, Tracer: s.tracer,
		Addr: s.Addr(), AMQPAddr: s.AMQPAddr(), Unavailable: s.unavailable,
		AdmitsAnonymous: s.frontEnds.anonymous.Any(),
		Owners:          s.guard.owners, Bounds: s.bounds, Certificates: certificates,
		MaxConnections: s.maxConnections, Kafka: s.frontEnds.kafka, Requests: s.frontEnds.requests,
		SQS: s.frontEnds.sqs, SQSHandler: s.frontEnds.sqsHandler, AMQP: s.frontEnds.amqp,
		Registry: s.frontEnds.registryPort, RegistryCalls: s.frontEnds.registry.Calls,
	})
	return nil
}

// openAdmin opens the sockets of the admin port.
func (s *Server) openAdmin() error {
	if s.config.AdminListen == "" || s.config.AdminListen == config.NoAddress {
		return nil
	}
	gate, err := s.gate()
	if err != nil {
		return fmt.Errorf("admin-listen: %w", err)
	}
	web, err := s.console()
	if err != nil {
		return fmt.Errorf("admin-listen: %w", err)
	}
	sockets, encryption, err := s.listenHTTP(s.config.AdminListen)
	if errors.Is(err, syscall.EADDRINUSE) && s.config.AdminListen == config.DefaultAdminListen {
		s.logger.Info("no admin port: another process listens at its usual address; choose one with --admin-listen", "address", s.config.AdminListen)
		return nil
	}
	if err != nil {
		return fmt.Errorf("admin-listen: %w", err)
	}
	s.logAccess("admin-listen", s.config.AdminListen, sockets)
	s.frontEnds.admin = admin.New(admin.Config{
		Sockets: sockets,
		TLS:     encryption,
		Checks:  s.status.Checks,
		Stuck:   s.stuck,
		Metrics: s.status.Metrics(),
		Gate:    gate,
		Root:    web,
		Logger:  s.logger,

		Withdrawn: s.withdrawal,
	})
	return nil
}

// gate lets the users of the cluster in, with the rights that they have for Kafka's requests.
func (s *Server) gate() (admin.Gate, error) {
	strangers := s.newAudit()
	users, err := s.newLogin(strangers)
	if err != nil {
		return admin.Gate{}, err
	}
	return admin.Gate{
		Open:       s.isOpenRequest,
		Anonymous:  s.frontEnds.anonymous.AdmitsRequest,
		Login:      users.check,
		Lasts:      s.passwordLasts,
		Authorizer: s.guard.authorizer,
		Audit:      s.guard.audit,
		Strangers:  strangers,
	}, nil
}

// AdminAddr returns the address of the admin port; empty if there is none.
func (s *Server) AdminAddr() string { return s.frontEnds.admin.Addr() }
