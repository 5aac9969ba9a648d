package server

import (
	"os"

	"balsa/protocol"
	"balsa/server/clusterca"
)

// unguarded returns the security that this node has in its data, but does not enforce. Probably a
// flag was lost.
func (s *Server) unguarded() (u protocol.Unguarded) {
	if s.config.Authorize {
		return u
	}
	_, err := os.Stat(clusterca.In(s.config.DataDir).CAFile())
	img := s.Image()
	u.WasSecure, u.ACLs = err == nil, img.ACLs.Len()
	if s.admitsAnonymous() {
		u.Users = len(img.SCRAM)
	}
	return u
}

// warnUnguarded logs the result of unguarded. The node starts all the same: a cluster may leave
// security on purpose, and users are created before the listeners ask for them.
func (s *Server) warnUnguarded() {
	u := s.unguarded()
	if u.WasSecure {
		s.logger.Warn("this data directory belongs to a secure cluster, but the node runs without --secure: every client may do everything",
			"remedy", "start it with --secure; if this is intended, delete the directory", "directory", clusterca.In(s.config.DataDir).Path)
	}
	if u.ACLs > 0 {
		s.logger.Warn("the cluster has ACLs, but this node does not enforce them: every client may do everything",
			"remedy", "start it with --secure or --authorize", "acls", u.ACLs)
	}
	if u.Users > 0 {
		s.logger.Warn("the cluster has users, but this node asks for no login: every client may do everything",
			"remedy", "start it with --secure or --sasl-mechanisms", "users", u.Users)
	}
}
