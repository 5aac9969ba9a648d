package server

import (
	"time"

	"balsa/raft"
	"balsa/server/internal/clocks"
)

func (s *Server) newClocks() *clocks.Watch {
	return clocks.New(clocks.Config{
		Peers:  s.peers,
		Voters: func() []raft.NodeID { return s.metadata.Voters() },
		Now:    time.Now,
		Logger: s.logger,
	})
}

// clockAgreed is clocks.Watch.Agreed, also for the parts that are created before the Watch.
func (s *Server) clockAgreed(now time.Time) bool { return s.clocks.Agreed(now) }
