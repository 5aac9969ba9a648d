package server

import (
	"math"
	"time"

	"balsa/protocol"
	"balsa/server/internal/resources"
)

// syncsInterval is the length of the intervals of storage.syncs.
const syncsInterval = time.Minute

// health returns the state of this node, for `balsa doctor`.
func (s *Server) health() protocol.Health {
	left, _ := s.storage.disk.TimeLeft()
	return protocol.Health{
		Node:           int32(s.node),
		Version:        s.Version,
		Now:            time.Now(),
		Sync:           s.storage.syncs.Quantile(0.99),
		DiskFullIn:     left,
		OpenFiles:      resources.OpenDescriptors(),
		MaxOpenFiles:   int(min(resources.DescriptorLimit(), math.MaxInt32)),
		Connections:    s.doors.kafka.Connections(),
		MaxConnections: s.connectionLimits().All,
		Unguarded:      s.unguarded(),
	}
}
