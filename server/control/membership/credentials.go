package membership

import (
	"encoding/json/v2"
	"log/slog"
	"path/filepath"

	"balsa/internal/jsonform"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/auth/clusterca"
	"balsa/server/config"
	"balsa/server/node/peer"
)

// Credentials returns the id and the certificates with which a command speaks for a node at a peer port. The
// node's data directory tells its id and whether it is secure, if the command can read that. It changes no file.
func Credentials(fs vfs.FS, c config.Config) (raft.NodeID, *peer.TLS, error) {
	var id identity
	if b, err := fs.ReadFile(
		filepath.Join(c.DataDir, identityFile),
	); err == nil &&
		json.Unmarshal(b, &id, jsonform.Lenient) == nil {
		c.NodeID = int32(id.NodeID)
	}
	secure := SecureNode{dir: clusterca.In(c.DataDir)}
	if hasCA, _ := fs.Exists(secure.dir.CAFile()); hasCA || c.Secure {
		c.Secure = true
		secure.configure(&c)
	}
	peerTLS, err := PeerTLS(&c, slog.New(slog.DiscardHandler))
	return raft.NodeID(c.NodeID), peerTLS, err
}
