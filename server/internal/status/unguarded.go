package status

import (
	"os"

	"balsa/protocol"
	"balsa/server/clusterca"
)

// unguarded returns the security that this node has in its data, but does not enforce. Probably a
// flag was lost.
func (n *Node) unguarded() (u protocol.Unguarded) {
	if n.config.Settings.Authorize {
		return u
	}
	_, err := os.Stat(clusterca.In(n.config.Settings.DataDir).CAFile())
	img := n.image()
	u.WasSecure, u.ACLs = err == nil, img.ACLs.Len()
	if n.config.AdmitsAnonymous {
		u.Users = len(img.SCRAM)
	}
	return u
}

// WarnUnguarded logs the result of unguarded. The node starts all the same: a cluster may leave
// security on purpose, and users are created before the listeners ask for them.
func (n *Node) WarnUnguarded() {
	const effect = ": every client may do everything"
	u, logger := n.unguarded(), n.config.Logger
	if u.WasSecure {
		logger.Warn("this data directory belongs to a secure cluster, but the node runs without --secure"+effect,
			"remedy", "start it with --secure; if this is intended, delete the directory",
			"directory", clusterca.In(n.config.Settings.DataDir).Path)
	}
	if u.ACLs > 0 {
		logger.Warn("the cluster has ACLs, but this node does not enforce them"+effect,
			"remedy", "start it with --secure or --authorize", "acls", u.ACLs)
	}
	if u.Users > 0 {
		logger.Warn("the cluster has users, but this node asks for no login"+effect,
			"remedy", "start it with --secure or --sasl-mechanisms", "users", u.Users)
	}
}
