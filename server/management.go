package server

import (
	"fmt"
	"net/netip"
	"time"

	"balsa/internal/memory"
	"balsa/server/admin"
	"balsa/server/internal/amqpserver/management"
)

// openManagement creates RabbitMQ's management API, and opens its sockets if it has an address.
func (s *Server) openManagement() error {
	gate, err := s.gate()
	if err != nil {
		return fmt.Errorf("amqp-management-listen: %w", err)
	}
	started := time.Now()
	api := management.New(management.Config{
		Version: func() string { return s.Version }, Image: s.Image, Resolver: s.resolver, Peers: s.peers,
		Alive:  s.nodes.Alive,
		Recent: s.contact.Recent, Trusted: s.trustsPeers(),
		Node: func() management.Node { return s.managedNode(started) }, States: s.queueStates,
		Connections: s.frontEnds.amqp.Connections, Traffic: s.frontEnds.amqp.Traffic,
		Identify: gate.Identify, Rights: s.frontEnds.amqp.Rights, Audit: s.guard.audit,
	})
	if s.config.AMQPManagementListen == "" {
		return nil
	}
	encryption, err := s.httpTLS()
	if err != nil {
		return fmt.Errorf("amqp-management-listen: %w", err)
	}
	sockets, err := listen(s.platform, s.config.AMQPManagementListen, s.logger)
	if err != nil {
		return fmt.Errorf("amqp-management-listen: %w", err)
	}
	s.frontEnds.management = admin.New(admin.Config{Sockets: sockets, TLS: encryption, Only: api, Logger: s.logger})
	return nil
}

func (s *Server) managedNode(started time.Time) management.Node {
	address, _ := netip.ParseAddrPort(s.AMQPAddr())
	n := management.Node{UptimeMillis: time.Since(started).Milliseconds(), AMQPPort: int32(address.Port())}
	n.Memory = memory.Used()
	if serving := s.checkServing(); serving.Status != admin.OK {
		n.Fault = serving.Reason
	}
	_, usable, err := s.storage.disk.ForClients()
	switch n.DiskFree = usable; {
	case err != nil:
		n.DiskFree, n.Alarm = -1, fmt.Sprintf("cannot read the free space of the disk: %v", err)
	case usable == 0:
		n.Alarm = "the disk is full: publishers wait until space is free"
	case s.diskCondition().Broken():
		n.Alarm = "the disk " + s.diskCondition().Predicate()
	}
	return n
}
