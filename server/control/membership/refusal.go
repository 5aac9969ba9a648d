package membership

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

// WatchDirectory says why this node waits while the cluster refuses its data directory, or those of the
// peers that it needs. It returns the directory when the operator has given it up, and nil when ctx ends.
// It calls disconnect when a refusal begins.
func (m *Members) WatchDirectory(ctx context.Context, disconnect func()) *raft.Directory {
	ticker := time.NewTicker(refusalCheck)
	defer ticker.Stop()
	var lines throttle.LogLines[string]
	warn := func(message, reason string) {
		if _, due := lines.Due(reason, time.Now(), refusalReminder); due {
			m.node.logger.Error(message, "reason", reason)
		}
	}
	ask := func() map[string]joinAnswer {
		answers, _ := askAbout(ctx, m.node.Dialer, m.node.placement(), m.node.knownOthers())
		return answers
	}
	for refused, ordered := false, false; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-m.givenUp:
			if !ordered {
				ticker.Reset(refusalCheck) // the answer to the order leaves meanwhile
			}
			ordered = true
			continue
		case <-ticker.C:
		}
		refusal, directory := m.host.Refusal(), m.host.Directory()
		switch {
		case refusal != nil && directory.Refused && (ordered || m.mayRejoin(refusal, directory, ask)),
			m.node.founding.mustJoin():
			return &directory
		case refusal != nil:
			warn("the cluster refuses the data directory", m.RefusalAdvice(true))
		case refused:
			m.node.logger.Info("the cluster accepts the data directory again")
		case m.AwaitsRefusedPeers():
			warn("the cluster refuses the data directories of other nodes", m.RefusedPeersAdvice(true))
		}
		if refusal != nil && !refused {
			disconnect()
		}
		refused, ordered = refusal != nil, false
	}
}

// GiveUpDirectory gives the refused data directory up. It does not block.
func (m *Members) GiveUpDirectory() {
	select {
	case m.givenUp <- struct{}{}:
	default:
	}
}

// PrepareRejoin makes the next start that of a joiner, if WatchDirectory has returned a directory.
func (m *Members) PrepareRejoin(givenUp *raft.Directory) error {
	if givenUp == nil {
		return nil
	}
	if err := m.orderRejoin(givenUp.Forked); err != nil {
		return fmt.Errorf("prepare data directory %s to join again: %w", m.node.settings.DataDir, err)
	}
	return fmt.Errorf("node %d: %w: at its next start the other nodes rebuild it", m.node.id, raft.ErrForgot)
}

// RefusalAdvice says why this node waits, and how to end that. Only a trusted reader gets paths and addresses.
func (m *Members) RefusalAdvice(trusted bool) string {
	refusal, d := m.host.Refusal(), m.host.Directory()
	dir, objector, goOn := "it", "the cluster", "run "+m.recoverCommand(trusted)
	if trusted {
		dir = m.node.settings.DataDir
	}
	if d.Objector != raft.NoNode {
		objector = fmt.Sprint("node ", d.Objector)
	}
	problem := fmt.Sprintf("%v, so %s refuses %s.", refusal, objector, dir)
	switch {
	case m.node.ClusterID() == "":
		return fmt.Sprintf("node %d has started on an empty data directory, but is a member of a cluster, so %s "+
			"refuses %s. If its volume is missing, mount it. If its data is lost, start it with --join",
			m.node.id, objector, dir)
	case len(m.host.OlderFolders()) > 0:
		return fmt.Sprintf("%v. Put the latest folder back. To go on with this one, %s", refusal, goOn)
	case d.Lost:
		return problem + " If that recovery was a rehearsal on a copy, stop the copy, and restart this node if it " +
			"still waits. Otherwise move this directory away, and start the node with --join"
	case errors.Is(refusal, raft.ErrReplaced):
		return fmt.Sprintf("%s If another node %d is in use, disable balsa here. To go on with this directory "+
			"instead, stop that node, and %s", problem, m.node.id, goOn)
	}
	return problem + " Put the latest directory back, or revert all nodes to snapshots of one moment. " +
		"To go on with this directory, " + goOn
}

// AwaitsRefusedPeers reports whether the metadata has no leader, and peers run on refused directories.
func (m *Members) AwaitsRefusedPeers() bool {
	if m.metadata.Leadership().Leader != raft.NoNode {
		return false
	}
	voters, refused := m.metadata.Voters(), m.host.RefusedPeers()
	votes := func(id raft.NodeID) bool { return voters == nil || slices.Contains(voters, id) }
	return slices.ContainsFunc(refused, votes)
}

// RefusedPeersAdvice is RefusalAdvice for a node for which AwaitsRefusedPeers holds.
func (m *Members) RefusedPeersAdvice(trusted bool) string {
	nodes := strings.ReplaceAll(strings.Trim(fmt.Sprint(m.host.RefusedPeers()), "[]"), " ", ",")
	return fmt.Sprintf("node %d waits for a majority, and the data directory of node %s is empty, older or replaced. "+
		"Put the right one back, and start all other nodes. If that is impossible, run %s",
		m.node.id, nodes, m.recoverCommand(trusted))
}

func (m *Members) recoverCommand(trusted bool) string {
	if !trusted {
		return "`balsa cluster recover`"
	}
	return "`balsa cluster recover --peer " + m.node.settings.PeerAddress() + "`"
}
