package status

import (
	"slices"

	"balsa/protocol"
	"balsa/server/auth/tlsfiles"
)

// certificates returns the certificate files of the listeners and of the peer port, the first to expire
// first.
func (n *Node) certificates() (all []protocol.Certificate) {
	var validities []tlsfiles.Validity
	for _, store := range n.config.Certificates {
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
