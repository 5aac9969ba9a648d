package server

import (
	"fmt"
	"math/rand/v2"
	"time"

	"balsa/protocol/rules/registering"
	"balsa/server/access"
	"balsa/server/registry"
)

// openRegistry creates the schema registry, and opens its sockets if it has an address.
func (s *Server) openRegistry() error {
	s.frontEnds.registry = registry.New(registry.Config{
		Listens: s.config.RegistryListen != "",
		Client:  s.Client(access.Caller{Principal: registering.Principal, Host: "/127.0.0.1", ClientID: "registry"}),
		Image:   s.machine.Image, WaitVersion: s.machine.WaitVersion, Confirm: s.contact.Confirm,
		Rights: s.newRights(), Audit: s.guard.audit, Bounds: s.bounds, Now: time.Now, Random: rand.Uint64,
		Logger: s.logger,
	})
	if s.config.RegistryListen == "" {
		return nil
	}
	gate, err := s.gate()
	if err != nil {
		return fmt.Errorf("registry-listen: %w", err)
	}
	port := registry.Port{Identify: gate.Identify, Lasts: gate.Lasts, Open: gate.Open, Anonymous: gate.Anonymous}
	port.Connections = s.registryConnections()
	if port.Sockets, port.TLS, err = s.listenHTTP(s.config.RegistryListen); err != nil {
		return fmt.Errorf("registry-listen: %w", err)
	}
	s.logAccess("registry-listen", s.config.RegistryListen, port.Sockets)
	s.frontEnds.registryPort = s.frontEnds.registry.Server(port)
	return nil
}

// registryConnections returns the limit of the port. Its descriptors are taken from those of other clients.
func (s *Server) registryConnections() int {
	const most = 4096
	if s.config.RegistryListen == "" {
		return 0
	}
	return min(most, s.frontEnds.descriptors.Clients/8)
}

// RegistryAddr returns the address of the schema registry; empty without config.RegistryListen.
func (s *Server) RegistryAddr() string { return s.frontEnds.registryPort.Addr() }
