package server

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net/netip"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/extension"
	"balsa/internal/rules/bounds"
	"balsa/protocol/queue"
	"balsa/server/access"
	"balsa/server/peer"
	"balsa/server/sqs"
	"balsa/server/tlsfiles"
)

// openSQS opens the sockets for clients of SQS.
func (s *Server) openSQS() error {
	if s.config.SQSListen == "" {
		return nil
	}
	encryption, err := s.httpTLS()
	if err != nil {
		return fmt.Errorf("sqs-listen: %w", err)
	}
	sockets, err := listen(s.platform, s.config.SQSListen, s.logger)
	if err != nil {
		return fmt.Errorf("sqs-listen: %w", err)
	}
	names := &queueNames{image: s.Image, resolver: s.resolver, authorizer: s.guard.authorizer}
	topics := &queueTopics{machine: s.machine, resolver: s.resolver}
	callers := newPerCaller(func(caller access.Caller) *sqsQueues {
		return &sqsQueues{Pool: queue.NewPool(queue.New(s.Client(caller))), caller: caller, names: names}
	})
	queues := func(caller access.Caller) sqs.Queues { return callers.of(anyHost(caller, s.config.Authorize)) }
	c := sqs.Config{
		Queues:        queues,
		Topic:         topics.find,
		Length:        s.sqsLength,
		Receiving:     s.sqsWorker(new(access.Cache)),
		Isolation:     s.contact,
		Forward:       s.forwardSQS,
		Strangers:     s.newAudit(),
		DiskEncrypted: s.config.SQSDiskEncrypted,
		Limits:        sqs.DefaultLimits(),
		Bounds:        s.bounds,
		Now:           time.Now,
		Logger:        s.logger,
	}
	c.Limits.Waiting = int(s.bounds.Limit(bounds.WaitingCalls))
	if s.needsLogin() {
		c.Key, c.Lasts = s.accessKey, s.guard.logins.Token
		c.MaxConnections = func() int { return s.connectionLimits().All }
	}
	if s.guard.authorizer != nil {
		c.MayDescribe = s.mayDescribe(new(access.Cache))
	}
	s.frontEnds.sqsHandler = sqs.New(c)
	peer.Handle(s.peers, sqsService, s.serveForwardedSQS)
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

// SQSAddr returns the address at which clients of SQS reach this broker; empty without
// config.SQSListen.
func (s *Server) SQSAddr() string { return s.frontEnds.sqs.Addr() }

// sqsPort returns the port of SQSAddr, or 0 if there is none.
func (s *Server) sqsPort() uint16 {
	address, _ := netip.ParseAddrPort(s.SQSAddr())
	return address.Port()
}

// httpTLS returns the TLS settings for HTTP: those of the first listener for Kafka clients,
// but without certificates of clients. Nil: no TLS.
func (s *Server) httpTLS() (*tls.Config, error) {
	first := s.config.ClientListeners()[0]
	if !first.TLS() {
		return nil, nil
	}
	store, err := tlsfiles.Open(tlsfiles.Files{Cert: first.Cert, Key: first.Key}, s.logger)
	if err != nil {
		return nil, err
	}
	return store.ServerConfig(tls.NoClientCert)
}

// accessKey returns an access key for SQS. Access keys are delegation tokens.
func (s *Server) accessKey(id string) (sqs.Key, bool) {
	token, ok := s.machine.Image().Tokens[id]
	if !ok || token.Expired(time.Now()) {
		return sqs.Key{}, false
	}
	return sqs.Key{Secret: base64.StdEncoding.EncodeToString(token.HMAC), Owner: token.Owner}, true
}

// mayDescribe returns sqs.Config.MayDescribe. It notes refusals in the audit log.
func (s *Server) mayDescribe(cache *access.Cache) func(caller access.Caller, action, queue string) bool {
	return func(caller access.Caller, action, queue string) bool {
		rights := cache.Rights(caller, s.guard.authorizer(), s.Image())
		if !rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, queue) &&
			s.contact.Confirm(context.Background()) == nil { // the ACL may be new
			rights = cache.Rights(caller, s.guard.authorizer(), s.Image())
		}
		if rights.Need(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, queue) {
			return true
		}
		s.guard.audit.Refused(caller, action, rights.Refused()[0].String())
		return false
	}
}

// anyHost returns the caller that acts for a client. Calls share requests only if they have the
// same caller. So clients on different hosts are one caller, unless ACLs tell hosts apart.
func anyHost(caller access.Caller, authorize bool) access.Caller {
	if !authorize {
		caller.Host = "/127.0.0.1"
	}
	return caller
}

// Package sqs looks for these methods beyond sqs.Queues.
var _ extension.QueueDescriber[queue.Stored] = (*sqsQueues)(nil)

// sqsQueues implements sqs.Queues for a caller. All methods but Names are those of the Pool.
type sqsQueues struct {
	*queue.Pool
	caller access.Caller
	names  *queueNames
}

// Names returns the queues that the caller may describe, from this node's metadata.
func (q *sqsQueues) Names(context.Context) ([]string, error) { return q.names.of(q.caller), nil }
