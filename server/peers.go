package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"time"

	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/config"
	"balsa/server/control/leadership"
	"balsa/server/control/membership"
	"balsa/server/node/nodes"
	"balsa/server/node/peer"
	"balsa/server/partition"
)

// openHost opens the host of the Raft groups, and prepares this broker to find the others and to be
// found.
func (s *Server) openHost() error {
	used, err := s.identity.Used()
	if err != nil {
		return err
	}
	var peers net.Listener
	if s.config.HasPeers() {
		if peers, err = s.platform.Listen(s.peerListen()); err != nil {
			return fmt.Errorf("listen for other brokers: %w", err)
		}
	}
	host, err := raft.NewHost(raft.HostConfig{
		Node:     s.node,
		Dir:      s.config.DataDir,
		Listener: peers,
		Used:     used,
		Held:     s.identity.Founding(),
		Logs:     raft.Folder{FS: s.platform.FS, Path: filepath.Join(s.config.DataDir, partition.LogsDir)},
		Metadata: raft.Folder{FS: vfs.OS{}, Path: filepath.Join(s.config.DataDir, membership.MetadataDir)}, // as bbolt
		Dial:     s.identity.Dial,
		Secure:   s.identity.Dialer.TLS.Accept,
		Identify: s.identity.Dialer.TLS.Identify,
		Cluster:  s.identity.ClusterID,
		Space:    s.storage.disk.Space,
		Budget:   s.storage.budget,
		Timing:   raftTiming(&s.config),
		Logger:   s.logger,
	})
	if err != nil {
		if peers != nil {
			err = errors.Join(err, peers.Close())
		}
		return err
	}
	s.host = host
	for _, p := range s.config.Peers {
		host.Connect(raft.NodeID(p.ID))
	}
	s.stage.opened = host.Opening()
	return nil
}

// openPeers creates the table of the nodes, the calls between them, and the table of their leaderships.
func (s *Server) openPeers() error {
	s.nodes = nodes.NewTable(s.host, s.metadata, s.machine.Image)
	s.clockGap = nodes.NewClockGap(s.platform.FS, s.config.DataDir, time.Now, s.logger)
	s.transport = nodes.NewTransport(s.host, s.nodes)
	s.peers = peer.NewWithState(s.transport, peer.State{
		Process: s.nodes.Process,
		Leadership: func() raft.Leadership {
			l, _ := s.machine.WatchLeadership()
			return l
		},
		Version:      func() uint64 { return s.machine.Image().Version },
		Started:      s.stage.isReady,
		AwaitVersion: func(ctx context.Context, version uint64) { _, _ = s.machine.WaitVersion(ctx, version) },
	}, s.logger)
	s.leaderTable = leadership.NewTable(s.node, s.machine.Image)
	s.contact = leadership.NewContact(s.peers, s.metadata, s.machine, s.nodes, s.logger)
	return nil
}

// mayDeleteByAge reports whether retention may go by a fresh reading of the system clock.
func (s *Server) mayDeleteByAge(wall time.Time) bool {
	return s.nodes.ClockAgreed(wall) && s.clockGap.Believes(wall)
}

// followerReadCommit is raft.Timing.Commit if consumers read from followers. A follower serves a
// record only when it knows that it is committed. Idle groups rest all the same, so the cost is one
// small request after each pause of a producer.
const followerReadCommit = 20 * time.Millisecond

// raftTiming returns the times of this node's Raft groups.
func raftTiming(c *config.Config) raft.Timing {
	if c.ReplicaSelector == config.RackAwareReplicaSelector {
		return raft.Timing{Commit: followerReadCommit}
	}
	return raft.Timing{}
}

// peerListen returns the address on which to listen for other brokers: the configured one, or else
// this node's address in the list of peers.
func (s *Server) peerListen() string {
	if s.config.PeerListen != "" && s.config.PeerListen != config.Default().PeerListen {
		return s.config.PeerListen
	}
	return s.config.PeerAddress()
}
