package server

import (
	"context"
	"fmt"

	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/server/access"
	"balsa/server/amqp"
	"balsa/server/kafka/network"
)

// openAMQP creates the front end for clients of RabbitMQ, and opens its sockets if it has an address.
// They have the TLS settings of the first listener for Kafka clients.
func (s *Server) openAMQP() error {
	c, first := s.amqpConfig(), s.frontEnds.listeners[0]
	if s.config.AMQPListen == "" {
		s.frontEnds.amqp = amqp.New(c)
		return nil
	}
	login, err := s.newLogin(s.newAudit())
	if err != nil {
		return err
	}
	c.Open = s.isOpen
	c.Password = func(ctx context.Context, from access.Caller, name, password string) (amqp.Login, error) {
		lasts := s.passwordLasts(name)
		user, err := login.check(ctx, from, name, password)
		return amqp.Login{User: user, Lasts: lasts}, err
	}
	if !first.SASL() { // with SASL, a certificate alone is no login
		c.Certificate = first.security.Principal
	}
	s.frontEnds.amqp = amqp.New(c)
	sockets, err := listen(s.platform, s.config.AMQPListen, s.logger)
	if err != nil {
		return fmt.Errorf("amqp-listen: %w", err)
	}
	s.frontEnds.amqpListener = &clientListener{
		sockets:  sockets,
		security: network.Security{Listener: "AMQP", TLS: first.security.TLS, Protocol: s.frontEnds.amqp.Serve},
	}
	s.logAccess("amqp-listen", s.config.AMQPListen, sockets)
	return nil
}

func (s *Server) amqpConfig() amqp.Config {
	clients := newPerCaller(func(caller access.Caller) *amqp.Client {
		own := s.Client(caller)
		caller.Routed = s.config.Authorize
		return &amqp.Client{Send: own.Request, Queues: queue.New(own), Routed: queue.New(s.Client(caller))}
	})
	return amqp.Config{
		Process:   routing.Process{Node: int32(s.node), Incarnation: s.controller.Broker.Incarnation},
		Version:   func() string { return s.Version },
		Machine:   s.machine,
		Resolver:  s.resolver,
		Contact:   s.contact,
		Alive:     s.nodes.Alive,
		HasLeader: s.leaders.HasLeader,
		Peers:     s.peers,
		Shares:    s.remote.ShareStates,
		States:    s.queueStates,
		Push:      s.frontEnds.push,
		Control:   asNode(s.control.Do),
		Client:    func(c access.Caller) *amqp.Client { return clients.of(anyHost(c, s.config.Authorize)) },
		Rights:    s.newRights(),
		Owners:    s.guard.owners,
		Audit:     s.guard.audit,
		Bounds:    s.bounds,
		Logger:    s.logger,
	}
}

// AMQPAddr returns the address at which clients of RabbitMQ reach this broker; empty without
// config.AMQPListen.
func (s *Server) AMQPAddr() string {
	if l := s.frontEnds.amqpListener; l != nil {
		return l.sockets[0].Addr().String()
	}
	return ""
}

// stopAMQP closes the connections of AMQP while the node still leads its exclusive queues. It leaves
// most of the grace period to the hand-over.
func (s *Server) stopAMQP(grace context.Context) {
	ctx, cancel := context.WithTimeout(grace, s.config.ShutdownGrace/3)
	defer cancel()
	s.frontEnds.amqp.Shutdown(ctx)
}
