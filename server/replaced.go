package server

import (
	"context"
	"errors"
	"fmt"

	"balsa/raft"
)

// watchReplaced returns an error when the node learns that its data directory was replaced, and nil
// when ctx ends.
func (s *Server) watchReplaced(ctx context.Context) error {
	select {
	case <-s.host.Replaced():
		return s.explainReplaced(fmt.Errorf("node %d: %w", s.node, raft.ErrReplaced))
	case <-ctx.Done():
		return nil
	}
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
	return fmt.Errorf("%w, so the cluster refuses %s for good. If the other node %d is in use, disable balsa here. "+
		"Otherwise move this directory away, and start with --join", err, s.config.DataDir, s.node)
}
