package server

import (
	"context"

	"balsa/protocol/rules/recoveryplan"
	"balsa/server/config"
	"balsa/server/control/membership"
	"balsa/server/control/recovery"
	"balsa/server/node/peer"
	"balsa/server/platform"
)

// RecoverOn sends the request of `balsa cluster recover` to the peer port of a running node. c has the
// settings of a node of that cluster, whose certificate proves the right to do so. An error of the recovery
// itself is a *raft.RemoteError.
func RecoverOn(
	ctx context.Context, p platform.Platform, c config.Config, address string, q recoveryplan.Request,
) (recoveryplan.Plan, error) {
	node, peerTLS, err := membership.Credentials(p.FS, c)
	if err != nil {
		return recoveryplan.Plan{}, err
	}
	return recovery.Ask(ctx, peer.Dialer{TLS: peerTLS, Connect: p.Dial}, address, node, q)
}

// openRecovery lets this node take part in recoveries.
func (s *Server) openRecovery() {
	recovery.Serve(recovery.Config{
		Host:         s.host,
		Peers:        s.peers,
		Metadata:     s.metadata,
		Machine:      s.machine,
		Replicas:     s.manager,
		Shards:       s.coordinator,
		Founders:     s.config.Brokers(),
		Addresses:    s.identity.Addresses,
		Dialer:       s.identity.Dialer,
		Cluster:      s.identity.ClusterID,
		Rejoin:       s.members.GiveUpDirectory,
		Opened:       s.stage.joined,
		Disk:         s.diskCondition,
		Timeline:     func() int { return s.archive.Status().Lease.Timeline },
		WriteMarkers: s.remote.MarkerWriter.WriteMarkers,
		Logger:       s.logger,
	})
}
