package server

import (
	"context"
	"errors"
	"fmt"

	"balsa/raft"
)

// watchDirectory returns an error when the cluster refuses the data directory, and nil when ctx ends.
func (s *Server) watchDirectory(ctx context.Context) error {
	select {
	case <-s.host.Replaced():
	case <-s.host.Forgot():
	case <-ctx.Done():
		return nil
	}
	s.withdraw(true)
	return s.explainReplaced(s.host.Refusal())
}

// prepareRejoin makes the next start that of a joiner, if the result of watchDirectory asks for it.
func (s *Server) prepareRejoin(refusal error) error {
	if !errors.Is(refusal, raft.ErrForgot) {
		return refusal
	}
	if err := s.members.NoteForgotten(); err != nil {
		return fmt.Errorf("%s, and cannot be prepared to join again: %w", refusal.Error(), err)
	}
	return fmt.Errorf("%w: at its next start the other nodes rebuild it", refusal)
}

// runController registers this broker once its data directory is a member. The broker founds the
// partitions that are created after its registration, and its earlier directory must not learn of those.
func (s *Server) runController(ctx context.Context) {
	select {
	case <-s.host.Admitted():
		s.controller.Run(ctx)
	case <-ctx.Done():
	}
}

// explainReplaced adds the remedy to raft.ErrReplaced. It returns other errors unchanged.
func (s *Server) explainReplaced(err error) error {
	if !errors.Is(err, raft.ErrReplaced) {
		return err
	}
	return fmt.Errorf("%w, so the cluster refuses %s for good. If another node %d is in use, disable balsa here. "+
		"Otherwise move this directory away, and start with --join", err, s.config.DataDir, s.node)
}
