package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"balsa/internal/throttle"
	"balsa/raft"
)

const (
	// refusalCheck is how often a node looks whether the cluster refuses a data directory. The replicas do
	// not wait for that: raft.Host stops them itself.
	refusalCheck = time.Second
	// refusalReminder is the time between two equal lines about it in the log.
	refusalReminder = time.Minute
)

// watchDirectory says why this node waits while the cluster refuses its data directory, or those of the
// peers that it needs. It returns the directory when the operator has given it up, and nil when ctx ends.
func (s *Server) watchDirectory(ctx context.Context) *raft.Directory {
	ticker := time.NewTicker(refusalCheck)
	defer ticker.Stop()
	var lines throttle.LogLines[string]
	warn := func(message, reason string) {
		if _, due := lines.Due(reason, time.Now(), refusalReminder); due {
			s.logger.Error(message, "reason", reason)
		}
	}
	for refused, ordered := false, false; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-s.stage.rejoin:
			if !ordered {
				ticker.Reset(refusalCheck) // the answer to the order leaves meanwhile
			}
			ordered = true
			continue
		case <-ticker.C:
		}
		refusal, directory := s.host.Refusal(), s.host.Directory()
		switch {
		case refusal != nil && directory.Refused && (ordered || s.members.MayRejoin(refusal, directory)):
			return &directory
		case refusal != nil:
			warn("the cluster refuses the data directory", s.refusalAdvice(true))
		case refused:
			s.logger.Info("the cluster accepts the data directory again")
		case s.awaitsRefusedPeers():
			warn("the cluster refuses the data directories of other nodes", s.refusedPeersAdvice(true))
		}
		if refusal != nil && !refused {
			s.frontEnds.kafka.Disconnect()
			s.frontEnds.sqs.Disconnect()
		}
		refused, ordered = refusal != nil, false
	}
}

// orderRejoin gives the refused data directory up. It does not block.
func (s *Server) orderRejoin() {
	select {
	case s.stage.rejoin <- struct{}{}:
	default:
	}
}

// prepareRejoin makes the next start that of a joiner, if watchDirectory has returned a directory.
func (s *Server) prepareRejoin(givenUp *raft.Directory) error {
	if givenUp == nil {
		return nil
	}
	if err := s.members.OrderRejoin(givenUp.Forked); err != nil {
		return fmt.Errorf("prepare data directory %s to join again: %w", s.config.DataDir, err)
	}
	return fmt.Errorf("node %d: %w: at its next start the other nodes rebuild it", s.node, raft.ErrForgot)
}

// refusalAdvice says why this node waits, and how to end that. Only a trusted reader gets paths and addresses.
func (s *Server) refusalAdvice(trusted bool) string {
	refusal, d := s.host.Refusal(), s.host.Directory()
	dir, objector, goOn := "it", "the cluster", "run "+s.recoverCommand(trusted)
	if trusted {
		dir = s.config.DataDir
	}
	if d.Objector != raft.NoNode {
		objector = fmt.Sprint("node ", d.Objector)
	}
	if s.identity.JoinWouldConsent(refusal, d) {
		goOn += ", or start the node with --join"
	}
	problem := fmt.Sprintf("%v, so %s refuses %s.", refusal, objector, dir)
	switch {
	case s.identity.ClusterID() == "":
		return fmt.Sprintf("node %d has started on an empty data directory, but is a member of a cluster, so %s "+
			"refuses %s. If its volume is missing, mount it. If its data is lost, start it with --join",
			s.node, objector, dir)
	case d.Lost:
		return problem + " If that recovery was a rehearsal on a copy, stop the copy, and restart this node if it " +
			"still waits. Otherwise move this directory away, and start the node with --join"
	case errors.Is(refusal, raft.ErrReplaced):
		return fmt.Sprintf("%s If another node %d is in use, disable balsa here. To go on with this directory "+
			"instead, stop that node, and %s", problem, s.node, goOn)
	}
	return problem + " Put the latest directory back, or revert all nodes to snapshots of one moment. " +
		"To go on with this directory, " + goOn
}

// awaitsRefusedPeers reports whether the metadata has no leader, and peers run on refused directories.
func (s *Server) awaitsRefusedPeers() bool {
	if s.Controller() != raft.NoNode {
		return false
	}
	voters, refused := s.metadata.Voters(), s.host.RefusedPeers()
	votes := func(id raft.NodeID) bool { return voters == nil || slices.Contains(voters, id) }
	return slices.ContainsFunc(refused, votes)
}

// refusedPeersAdvice is refusalAdvice for a node for which awaitsRefusedPeers holds.
func (s *Server) refusedPeersAdvice(trusted bool) string {
	nodes := strings.ReplaceAll(strings.Trim(fmt.Sprint(s.host.RefusedPeers()), "[]"), " ", ",")
	return fmt.Sprintf("node %d waits for a majority, and the data directory of node %s is empty, older or replaced. "+
		"Put the right one back, and start all other nodes. If that is impossible, run %s",
		s.node, nodes, s.recoverCommand(trusted))
}

func (s *Server) recoverCommand(trusted bool) string {
	if !trusted {
		return "`balsa cluster recover`"
	}
	return "`balsa cluster recover --peer " + s.config.PeerAddress() + "`"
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
