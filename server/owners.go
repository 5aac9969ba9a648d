package server

import (
	"context"
	"time"

	"balsa/server/cluster"
	"balsa/server/internal/owner"
	"balsa/server/internal/ownership"
)

// newOwners returns the registry of owners, or nil if ACLs are not enforced.
func (s *Server) newOwners() *ownership.Registry {
	if s.authorizer == nil {
		return nil
	}
	return ownership.New(ownership.Config{
		Image: s.machine.Image, Authorizer: s.authorizer, Configs: s.resolver, Groups: s.coordinator,
		Control: awaitingController{s.controller, s}.Do, Now: time.Now, Logger: s.logger,
	})
}

// keepOwners keeps the owners in the metadata up to date until ctx ends.
func (s *Server) keepOwners(ctx context.Context) {
	if s.owners != nil {
		s.owners.Run(ctx)
	}
}

// keeps says whether a group counts for what a queue keeps.
func (s *Server) keeps(group, topic string) bool {
	return s.owners == nil || s.owners.Rule().Keeps(group, topic)
}

// verdict returns what this broker may do for a share group on a topic.
func (s *Server) verdict(image *cluster.Image, group, topic string) owner.Verdict {
	if s.owners == nil {
		return owner.Verdict{}
	}
	return s.owners.RuleAt(image).Verdict(group, topic)
}
