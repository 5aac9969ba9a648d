package server

import (
	"context"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/nodestate"
	"balsa/raft"
	"balsa/server/control/membership"
	"balsa/server/node/health"
)

// newMonitor returns the monitor of this node's disk.
func (s *Server) newMonitor() *health.Monitor {
	return health.New(health.Config{
		FS:       s.platform.FS,
		Dir:      s.config.DataDir,
		Logs:     s.storage.logs,
		Recheck:  s.manager.CheckAllFiles,
		Required: membership.RequiredFiles(),
		Full:     s.storage.disk.WasFull,
		Damaged:  s.manager.HasDamage,
		Stalled:  s.host.Stalled,
		Nodes:    s.nodes,
		Exchange: s.reporter.Exchange,
		Withdraw: s.withdraw,
		Logger:   s.logger,

		DamagedMetadata: func() bool { return s.metadata.Damage() != nil },
	})
}

func (s *Server) diskCondition() nodestate.Condition { return s.nodes.Disk(s.node, time.Now()) }

// stuck returns why only a restart can help this node, or "".
func (s *Server) stuck() string {
	if s.storage.health.NeedsRestart() {
		return "files of the data directory were replaced by others: restart the node"
	}
	return ""
}

// withdraw takes this node out of service, or lets it return.
func (s *Server) withdraw(withdrawn bool) {
	if s.host.Withdraw(withdrawn); withdrawn {
		s.disconnectClients()
	}
}

// withdrawal returns why this node is out of service, or "".
func (s *Server) withdrawal() string {
	if !s.nodes.Withdrawn() {
		return ""
	}
	return s.diskCondition().Problem(int32(s.node)) + ", so it serves no clients"
}

// unavailable returns the reason why this node serves no clients, apart from an isolation, or "".
func (s *Server) unavailable() string {
	switch withdrawal := s.withdrawal(); {
	case withdrawal != "":
		return withdrawal
	case s.host.Refusal() != nil:
		return s.members.RefusalAdvice(!s.config.HasLogins()) // the caller has not logged in
	case s.stage.isReady():
		return ""
	case s.members.FoundingAdvice(false) != "":
		return s.members.FoundingAdvice(!s.config.HasLogins())
	case s.metadata.Rebuilding() != nil:
		return "the node's metadata is damaged: " + rebuildRemedy
	case s.members.Foreign():
		return "the node's data belongs to another cluster than that of its peers: see its log"
	case s.members.AwaitsRefusedPeers():
		return s.members.RefusedPeersAdvice(!s.config.HasLogins())
	case s.Controller() == raft.NoNode && s.identity.SkippedRestore():
		return kafkaerr.AwaitsMajority + ". " + membership.SkippedRestoreAdvice
	case s.Controller() == raft.NoNode:
		return kafkaerr.AwaitsMajority
	}
	return "the node is starting: it catches up with its cluster, and opens its logs"
}

// silentStart is how long Kafka's clients may wait for a starting node that has no controller. With one
// they wait for leaderWait longer.
const silentStart = 3 * time.Second

// refuseWhileStarting lets a node whose start takes long refuse clients, so that they try another node,
// and commands learn the reason. The caller must call stop before it serves clients.
func (s *Server) refuseWhileStarting(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var waiting sync.WaitGroup
	waiting.Go(func() {
		if timers.Sleep(ctx, silentStart) && (s.Controller() == raft.NoNode || timers.Sleep(ctx, leaderWait)) {
			s.stage.refusing.Store(true)
			s.serveKafka()
		}
	})
	return func() {
		cancel()
		waiting.Wait()
	}
}
