package server

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"

	"balsa/protocol/acl"
	"balsa/server/auth/tlsfiles"
	"balsa/server/config"
	"balsa/server/kafka/advertise"
	"balsa/server/kafka/network"
	"balsa/server/metadata"
)

// clientListener is a listener for clients with its open sockets.
type clientListener struct {
	config.Listener
	sockets  []net.Listener // at least one
	security network.Security
	guide    *advertise.Guide // nil: all clients are told Advertise, without a warning
}

// openListeners opens the sockets of all listeners, and reads their certificates.
func (s *Server) openListeners() error {
	mapping, err := tlsfiles.ParseMapping(s.config.TLSPrincipalMapping)
	if err != nil {
		return fmt.Errorf("tls-principal-mapping-rules: %w", err)
	}
	s.frontEnds.certificates = map[tlsfiles.Files]*tlsfiles.Store{}
	for _, l := range s.config.ClientListeners() {
		opened := &clientListener{Listener: l, security: network.Security{Listener: l.Name}}
		if l.SASL() {
			opened.security.Mechanisms = l.Mechanisms
		}
		if l.TLS() {
			opened.security.Principal = func(c *x509.Certificate) (acl.Principal, error) {
				return s.principalOf(c, mapping, l.SASL())
			}
			if err := opened.openTLS(s.frontEnds.certificates, s.logger); err != nil {
				return fmt.Errorf("listener %s: %w", l.Name, err)
			}
		}
		if opened.sockets, err = listen(s.platform, l.Address, s.logger); err != nil {
			return fmt.Errorf("listen for Kafka clients: %w", err)
		}
		for _, socket := range opened.sockets {
			s.frontEnds.anonymous.Add(socket.Addr(), l.Authenticates())
		}
		s.guide(opened)
		s.frontEnds.listeners = append(s.frontEnds.listeners, opened)
	}
	s.warnOfStrangers()
	return nil
}

func (l *clientListener) openTLS(stores map[tlsfiles.Files]*tlsfiles.Store, logger *slog.Logger) error {
	files := tlsfiles.Files{Cert: l.Cert, Key: l.Key, CA: l.ClientCA}
	store := stores[files]
	if store == nil {
		var err error
		if store, err = tlsfiles.Open(files, logger); err != nil {
			return err
		}
		stores[files] = store
	}
	if host, _, err := net.SplitHostPort(l.Advertise); err == nil {
		if err := store.Current().Certificate.Leaf.VerifyHostname(host); err != nil {
			logger.Warn("the certificate is not for the advertised address: clients that check it refuse this broker", "listener", l.Name, "reason", err)
		}
	}
	auth := map[string]tls.ClientAuthType{
		config.ClientAuthRequested: tls.VerifyClientCertIfGiven, config.ClientAuthRequired: tls.RequireAndVerifyClientCert,
	}[l.ClientAuth]
	var err error
	l.security.TLS, err = store.ServerConfig(auth)
	return err
}

// principalOf returns the user that a client's certificate names. With sasl the name does not
// count, because the client logs in as well. A reserved name is allowed if a mapping rule spells it
// out, or if the cluster's own CA has signed the certificate: then no outside issuer has chosen it.
func (s *Server) principalOf(c *x509.Certificate, mapping *tlsfiles.Mapping, sasl bool) (acl.Principal, error) {
	subject := tlsfiles.Subject(c)
	name, literal, ok := mapping.Match(subject)
	if !ok {
		return acl.Principal{}, fmt.Errorf("no rule of tls-principal-mapping-rules names the client %q", subject)
	}
	if err := s.security.CheckExternal(name); err != nil && !sasl && !literal && !s.security.Signed(c) {
		return acl.Principal{}, fmt.Errorf("client %q: %w", subject, err)
	}
	return acl.User(name), nil
}

// warnOfStrangers logs a line if clients from other machines need no authentication.
func (s *Server) warnOfStrangers() {
	var open []string
	for _, l := range s.frontEnds.listeners {
		if !l.Authenticates() && !l.isLocal() {
			open = append(open, l.Address)
		}
	}
	if len(open) > 0 {
		s.logger.Warn(openToStrangers, "addresses", open)
	}
}

const openToStrangers = "everybody who reaches this address may read, change and delete all topics, " +
	"because clients need no authentication: begin with --secure, or see docs/security.md"

// isLocal says whether only this machine reaches the listener.
func (l *clientListener) isLocal() bool {
	return !slices.ContainsFunc(l.sockets, func(socket net.Listener) bool {
		at, ok := socket.Addr().(*net.TCPAddr)
		return ok && !at.IP.IsLoopback()
	})
}

// closeListeners closes the sockets, unless the network listener did so.
func (s *Server) closeListeners() error {
	var errs error
	for _, l := range s.frontEnds.allListeners() {
		for _, socket := range l.sockets {
			if err := socket.Close(); !errors.Is(err, net.ErrClosed) {
				errs = errors.Join(errs, err)
			}
		}
	}
	return errs
}

// serveClients accepts connections of all listeners.
func (s *Server) serveClients() {
	if accepts := s.stage.refusing.Swap(false); !accepts {
		s.serveKafka()
	}
	if l := s.frontEnds.amqpListener; l != nil {
		s.accept(l)
	}
	s.frontEnds.management.Serve(func(err error) { s.frontEnds.fail(fmt.Errorf("serve the management API: %w", err)) })
	s.frontEnds.registryPort.Serve(func(err error) { s.frontEnds.fail(fmt.Errorf("serve the registry: %w", err)) })
	s.frontEnds.sqs.Serve(func(err error) { s.frontEnds.fail(fmt.Errorf("serve SQS clients: %w", err)) })
}

func (s *Server) serveKafka() {
	for _, l := range s.frontEnds.listeners {
		s.accept(l)
	}
}

func (s *Server) accept(l *clientListener) {
	for _, socket := range l.sockets {
		go func() {
			if err := s.frontEnds.kafka.Serve(socket, l.security); err != nil {
				s.frontEnds.fail(fmt.Errorf("serve clients: %w", err))
			}
		}()
	}
}

// endpoint returns the address of the listener that clients are told. If its port is 0, it has the
// port that the system chose.
func (l *clientListener) endpoint() (metadata.Endpoint, error) {
	host, port, err := net.SplitHostPort(l.Advertise)
	if err != nil {
		return metadata.Endpoint{}, fmt.Errorf("advertised address: %w", err)
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return metadata.Endpoint{}, fmt.Errorf("advertised address: port %q: %w", port, err)
	}
	if n == 0 {
		if a, ok := l.sockets[0].Addr().(*net.TCPAddr); ok {
			n = uint64(a.Port)
		}
	}
	if host == "" {
		host = "localhost"
	}
	protocols := []metadata.SecurityProtocol{metadata.Plaintext, metadata.SSL, metadata.SASLPlaintext, metadata.SASLSSL}
	i := slices.IndexFunc(protocols, func(p metadata.SecurityProtocol) bool { return p.String() == l.Protocol })
	return metadata.Endpoint{Name: l.Name, Host: host, Port: int32(n), Protocol: protocols[i]}, nil
}

// endpoints returns the addresses of all listeners, in their order.
func (s *Server) endpoints() ([]metadata.Endpoint, error) {
	endpoints := make([]metadata.Endpoint, 0, len(s.frontEnds.listeners))
	for _, l := range s.frontEnds.listeners {
		e, err := l.endpoint()
		if err != nil {
			return nil, err
		}
		endpoints = append(endpoints, e)
	}
	return endpoints, nil
}
