package server

import (
	"context"
	"math"
	"time"

	"balsa/internal/timers"
	"balsa/protocol"
)

// syncsInterval is the length of the intervals of Server.syncs.
const syncsInterval = time.Minute

// health returns the state of this node, for `balsa doctor`.
func (s *Server) health() protocol.Health {
	left, _ := s.disk.timeLeft()
	return protocol.Health{
		Node: int32(s.node), Version: s.Version, Now: time.Now(), Sync: s.syncs.Quantile(0.99), DiskFullIn: left,
		OpenFiles: openDescriptors(), MaxOpenFiles: int(min(descriptorLimit(), math.MaxInt32)),
		Connections: s.listener.Connections(), MaxConnections: s.connectionLimits().All, Unguarded: s.unguarded(),
	}
}

// markSyncs divides the time into intervals for s.syncs, until ctx ends.
func (s *Server) markSyncs(ctx context.Context) {
	timers.Every(ctx, syncsInterval, s.syncs.Mark)
}
