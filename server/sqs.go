package server

import (
	"fmt"
	"net/netip"
	"time"

	"balsa/protocol/queue"
	"balsa/protocol/rules/bounds"
	"balsa/server/access"
	"balsa/server/sqs"
	"balsa/server/sqs/bridge"
)

// openSQS opens the sockets for clients of SQS.
func (s *Server) openSQS() error {
	if s.config.SQSListen == "" {
		return nil
	}
	sockets, encryption, err := s.listenHTTP(s.config.SQSListen)
	if err != nil {
		return fmt.Errorf("sqs-listen: %w", err)
	}
	s.logAccess("sqs-listen", s.config.SQSListen, sockets)
	broker := s.newSQSBridge()
	callers := newPerCaller(func(caller access.Caller) sqs.Queues {
		return broker.Queues(caller, queue.New(s.Client(caller)))
	})
	c := sqs.Config{
		Queues:        func(caller access.Caller) sqs.Queues { return callers.of(anyHost(caller, s.config.Authorize)) },
		Topic:         broker.Topic,
		Length:        broker.Length,
		Receiving:     broker.Receiving,
		Isolation:     s.contact,
		Forward:       bridge.Forward(s.peers, s.nodes, s.frontEnds.anonymous.AdmitsRequest),
		Strangers:     s.newAudit(),
		DiskEncrypted: s.config.SQSDiskEncrypted,
		Limits:        sqs.DefaultLimits(),
		Bounds:        s.bounds,
		Now:           time.Now,
		Logger:        s.logger,
	}
	c.Limits.Waiting = int(s.bounds.Limit(bounds.WaitingCalls))
	c.Open, c.Key, c.Lasts = s.isOpenRequest, broker.Key, s.guard.logins.Token
	if s.config.HasLogins() {
		c.MaxConnections = s.maxConnections
	}
	if s.guard.authorizer != nil {
		c.MayDescribe = broker.MayDescribe
	}
	s.frontEnds.sqsHandler = sqs.New(c)
	bridge.ServeForwarded(s.peers, s.nodes, s.trustsPeers(), s.frontEnds.sqsHandler)
	s.frontEnds.sqs = sqs.NewServer(sqs.ServerConfig{
		Handler: s.frontEnds.sqsHandler,
		Sockets: sockets,
		TLS:     encryption,
		Idle:    s.config.ConnectionsMaxIdle,
		Logger:  s.logger,
		Connections: func() (all, perIP int) {
			limits := s.connectionLimits()
			return limits.All, limits.PerIP
		},
		Overrides: func() map[netip.Addr]int { return s.resolver.ConnectionOverrides(s.Image()) },
	})
	return nil
}

func (s *Server) newSQSBridge() *bridge.Bridge {
	return bridge.New(bridge.Config{
		Machine: s.machine, Resolver: s.resolver, Confirm: s.contact.Confirm, States: s.queueStates,
		History: s.lastHour, Rights: s.newRights(), Audit: s.guard.audit,
	})
}

// SQSAddr returns the address at which clients of SQS reach this broker; empty without
// config.SQSListen.
func (s *Server) SQSAddr() string { return s.frontEnds.sqs.Addr() }
