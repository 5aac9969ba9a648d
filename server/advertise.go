package server

import (
	"net"
	"net/netip"
	"strings"

	"balsa/server/config"
	"balsa/server/kafka/advertise"
)

// guide gives a listener a Guide if it advertises localhost, and other machines reach it.
func (s *Server) guide(l *clientListener) {
	e, err := l.endpoint()
	loopback := strings.EqualFold(e.Host, "localhost") || net.ParseIP(e.Host).IsLoopback()
	if err != nil || !loopback || l.isLocal() || s.platform.Neighbour == nil {
		return
	}
	// A certificate would not name the other addresses, and a cluster needs those of all its nodes.
	open := l.Protocol == config.Plaintext && !s.config.Authorize && !s.config.Secure
	guessed := s.platform.UnknownAddress && open && !s.config.HasPeers()
	l.guide = advertise.New(advertise.Config{
		Listener: l.Name, Host: e.Host, Port: e.Port, Guessed: guessed,
		Neighbour: s.platform.Neighbour, Ready: s.stage.ready, Logger: s.logger,
	})
	if guessed {
		l.security.AnswerHTTP = l.guide.Answer
	}
}

// ownAddress returns handler.Broker.OwnAddress: nil, unless this node's address depends on the client.
func (s *Server) ownAddress() func(string, netip.Addr) (string, int32, bool) {
	guides := map[string]*advertise.Guide{}
	for _, l := range s.frontEnds.listeners {
		if l.guide != nil {
			guides[l.Name] = l.guide
		}
	}
	if len(guides) == 0 {
		return nil
	}
	return func(listener string, client netip.Addr) (host string, port int32, ok bool) {
		if guide := guides[listener]; guide != nil {
			return guide.AddressFor(client)
		}
		return "", 0, false
	}
}
