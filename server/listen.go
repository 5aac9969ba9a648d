package server

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"syscall"

	"balsa/server/auth/tlsfiles"
	"balsa/server/platform"
)

// listen opens the sockets of an address for clients. For localhost it opens two, 127.0.0.1 and
// ::1, because clients resolve the name differently. If the machine has only one of the two, that
// is enough.
func listen(p platform.Platform, address string, logger *slog.Logger) ([]net.Listener, error) {
	first, err := p.Listen(address)
	if err != nil {
		return nil, err
	}
	host, _, _ := net.SplitHostPort(address)
	at, ok := first.Addr().(*net.TCPAddr)
	if !ok || !strings.EqualFold(host, "localhost") {
		return []net.Listener{first}, nil
	}
	other := net.IPv6loopback.String()
	if at.IP.To4() == nil {
		other = "127.0.0.1"
	}
	second, err := p.Listen(net.JoinHostPort(other, strconv.Itoa(at.Port)))
	if errors.Is(err, syscall.EADDRINUSE) {
		logger.Warn("some clients reach another process at localhost, which listens on its other address", "err", err)
	}
	if err != nil {
		return []net.Listener{first}, nil
	}
	return []net.Listener{first, second}, nil
}

// listenHTTP opens the sockets of an HTTP port. Its TLS settings are those of the first listener for Kafka
// clients, but without certificates of clients. They are nil if that listener has no TLS.
func (s *Server) listenHTTP(address string) (_ []net.Listener, encryption *tls.Config, _ error) {
	if first := s.config.ClientListeners()[0]; first.TLS() {
		store, err := tlsfiles.Open(tlsfiles.Files{Cert: first.Cert, Key: first.Key}, s.logger)
		if err != nil {
			return nil, nil, err
		}
		if encryption, err = store.ServerConfig(tls.NoClientCert); err != nil {
			return nil, nil, err
		}
	}
	sockets, err := listen(s.platform, address, s.logger)
	return sockets, encryption, err
}
