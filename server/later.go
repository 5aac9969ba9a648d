package server

import (
	"balsa/internal/archive/replica"
	"balsa/raft"
)

// Some parts need each other. The one that is created first gets a method of this file, which it does not
// call before Run. These are the only calls against the order of Server.open.

// ledReplicas is for the archive, whose cache the replicas need.
func (s *Server) ledReplicas() replica.Source { return s.manager.Led() }

// leadershipChanged is for the replicas, whose members are changed by a later part.
func (s *Server) leadershipChanged(id raft.GroupID, l raft.Leadership) {
	s.leaderTable.Changed(id, l)
	s.members.LeadershipChanged(id, l)
}
