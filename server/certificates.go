package server

import (
	"maps"
	"slices"

	"balsa/protocol"
	"balsa/server/tlsfiles"
)

// certificates returns the certificate files of the listeners and of the peer port, the first to expire
// first.
func (s *Server) certificates() (all []protocol.Certificate) {
	stores := slices.Collect(maps.Values(s.frontEnds.certificates))
	if peers := s.identity.Dialer.TLS; peers != nil {
		stores = append(stores, peers.Files)
	}
	var validities []tlsfiles.Validity
	for _, store := range stores {
		validities = append(validities, store.Validities()...)
	}
	slices.SortFunc(validities, func(a, b tlsfiles.Validity) int { return a.NotAfter.Compare(b.NotAfter) })
	for _, v := range validities {
		if !slices.ContainsFunc(all, func(c protocol.Certificate) bool { return c.File == v.File }) {
			all = append(all, protocol.Certificate{File: v.File, NotAfter: v.NotAfter, RenewBy: v.RenewBy()})
		}
	}
	return all
}
