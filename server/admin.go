package server

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/dustin/go-humanize"

	"balsa/internal/rules/nodestate"
	"balsa/raft"
	"balsa/server/admin"
	"balsa/server/config"
	"balsa/server/internal/nodes"
	"balsa/server/peer"
)

// openAdmin opens the sockets of the admin port.
func (s *Server) openAdmin() error {
	peer.Handle(s.peers, connectionsService, s.tellClients) // the consoles of other nodes ask, too
	if s.config.AdminListen == "" || s.config.AdminListen == config.NoAddress {
		return nil
	}
	encryption, err := s.httpTLS()
	if err != nil {
		return fmt.Errorf("admin-listen: %w", err)
	}
	gate, err := s.gate()
	if err != nil {
		return fmt.Errorf("admin-listen: %w", err)
	}
	web, err := s.console()
	if err != nil {
		return fmt.Errorf("admin-listen: %w", err)
	}
	sockets, err := listen(s.platform, s.config.AdminListen, s.logger)
	if errors.Is(err, syscall.EADDRINUSE) && s.config.AdminListen == config.DefaultAdminListen {
		s.logger.Info("no admin port: another process listens at its usual address; choose one with --admin-listen", "address", s.config.AdminListen)
		return nil
	}
	if err != nil {
		return fmt.Errorf("admin-listen: %w", err)
	}
	s.frontEnds.admin = admin.New(admin.Config{
		Sockets: sockets,
		TLS:     encryption,
		Checks:  s.checks,
		Stuck:   s.stuck,
		Metrics: s.metrics(),
		Gate:    gate,
		Root:    web,
		Logger:  s.logger,
	})
	return nil
}

// gate lets the users of the cluster in, with the rights that they have for Kafka's requests.
func (s *Server) gate() (admin.Gate, error) {
	strangers := s.newAudit()
	if !s.needsLogin() {
		return admin.Gate{Open: true, Strangers: strangers}, nil
	}
	users, err := s.newLogin(strangers)
	if err != nil {
		return admin.Gate{}, err
	}
	return admin.Gate{
		Anonymous:  s.admitsAnonymous(),
		Login:      users.check,
		Lasts:      s.passwordLasts,
		Authorizer: s.guard.authorizer,
		Audit:      s.guard.audit,
		Strangers:  strangers,
	}, nil
}

// AdminAddr returns the address of the admin port; empty if there is none.
func (s *Server) AdminAddr() string { return s.frontEnds.admin.Addr() }

// checks returns the state of this node for probes.
func (s *Server) checks() []admin.Check {
	if disk := s.diskCondition(); disk.Broken() { // the other checks would only show its effects
		reason := "it " + disk.Predicate() + ": " + disk.Remedy()
		return []admin.Check{{Name: "disk", Status: admin.Failed, Reason: reason}}
	}
	return []admin.Check{s.checkServing(), s.checkMetadata(), s.checkPartitions(), s.checkReplicas(), s.checkDisk()}
}

// servesClients reports whether none of the checks fails.
func (s *Server) servesClients() bool {
	return !s.diskCondition().Broken() && s.checkServing().Status == admin.OK && s.checkMetadata().Status == admin.OK
}

func (s *Server) checkServing() admin.Check {
	c := admin.Check{Name: "clients", Reason: "served at " + s.Addr()}
	switch {
	case s.nodes.Stage(s.node) == nodes.Stopping:
		c.Status, c.Reason = admin.Failed, "the node is stopping"
	case !s.stage.isReady(), s.host.Refusal() != nil:
		c.Status, c.Reason = admin.Failed, s.unavailable()
	}
	return c
}

func (s *Server) checkMetadata() admin.Check {
	leader := s.Controller()
	if leader == raft.NoNode || s.nodes.Isolated() {
		remedy := "start a majority of the nodes, or mend the network"
		if disk := s.diskCondition(); disk.AffectsNode() {
			remedy = "its disk " + disk.Predicate() + "; if that is not the cause, " + remedy
		}
		reason := "this node hears no leader of the cluster's metadata: " + remedy
		return admin.Check{Name: "metadata", Status: admin.Failed, Reason: reason}
	}
	return admin.Check{Name: "metadata", Reason: fmt.Sprintf("node %d leads it", leader)}
}

// checkPartitions only warns: clients can still use the other partitions, and another node could
// not help them with these.
func (s *Server) checkPartitions() admin.Check {
	all, leaderless := 0, 0
	for id := range s.manager.Assigned() {
		all++
		if !s.leaders.HasLeader(id) {
			leaderless++
		}
	}
	c := admin.Check{Name: "partitions", Reason: fmt.Sprintf("all %d of this node have a leader", all)}
	if leaderless > 0 {
		c.Status, c.Reason = admin.Warning, fmt.Sprintf("%d of %d on this node have no leader: `balsa cluster status` names them", leaderless, all)
	}
	return c
}

// checkReplicas warns while replicas of this node are behind their leaders. Clients are served
// meanwhile, but no other node should stop.
func (s *Server) checkReplicas() admin.Check {
	behind := 0
	for id := range s.manager.Assigned() {
		if s.leaders.HasLeader(id) && s.Leader(id.Topic, id.Partition).Leader != s.node && !s.InSync(s.node, id.Topic, id.Partition) {
			behind++
		}
	}
	if behind > 0 {
		return admin.Check{Name: "replicas", Status: admin.Warning, Reason: fmt.Sprintf("%d on this node have not caught up with their leaders", behind)}
	}
	return admin.Check{Name: "replicas", Reason: "none on this node is behind its leader"}
}

func (s *Server) checkDisk() admin.Check {
	_, usable, err := s.storage.disk.ForClients()
	switch disk := s.diskCondition(); {
	case err != nil:
		return admin.Check{Name: "disk", Status: admin.Warning, Reason: fmt.Sprintf("cannot read the free space: %v", err)}
	case usable == 0:
		return admin.Check{Name: "disk", Status: admin.Warning, Reason: "full: producers are refused until space is free"}
	case disk != nodestate.Healthy:
		return admin.Check{Name: "disk", Status: admin.Warning, Reason: "it " + disk.Predicate()}
	}
	return admin.Check{Name: "disk", Reason: humanize.IBytes(uint64(usable)) + " free for clients"}
}
