package server

import (
	"fmt"

	"balsa/server/amqp/management"
	"balsa/server/monitor/admin"
)

// openManagement creates RabbitMQ's management API, and opens its sockets if it has an address.
func (s *Server) openManagement() error {
	gate, err := s.gate()
	if err != nil {
		return fmt.Errorf("amqp-management-listen: %w", err)
	}
	api := management.New(management.Config{
		Version: func() string { return s.Version }, Image: s.Image, Resolver: s.resolver, Peers: s.peers,
		Alive:  s.nodes.Alive,
		Recent: s.contact.Recent, Trusted: s.trustsPeers(),
		Node: s.status.Managed, States: s.queueStates,
		Connections: s.frontEnds.amqp.Connections, Traffic: s.frontEnds.amqp.Traffic,
		Identify: gate.Identify, Rights: s.frontEnds.amqp.Rights, Audit: s.guard.audit,
	})
	if s.config.AMQPManagementListen == "" {
		return nil
	}
	sockets, encryption, err := s.listenHTTP(s.config.AMQPManagementListen)
	if err != nil {
		return fmt.Errorf("amqp-management-listen: %w", err)
	}
	s.logAccess("amqp-management-listen", s.config.AMQPManagementListen, sockets)
	s.frontEnds.management = admin.New(admin.Config{Sockets: sockets, TLS: encryption, Only: api, Logger: s.logger})
	return nil
}
