package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	"balsa/raft"
	"balsa/server/config"
	"balsa/server/peer"
	"balsa/server/tlsfiles"
)

// openHost opens the host of the Raft groups, and prepares this broker to find the others and to be
// found.
func (s *Server) openHost() error {
	var peers net.Listener
	if s.config.HasPeers() {
		var err error
		if peers, err = net.Listen("tcp", s.peerListen()); err != nil {
			return fmt.Errorf("listen for other brokers: %w", err)
		}
	}
	host, err := raft.NewHost(raft.HostConfig{
		Node: s.node, Dir: s.config.DataDir, Listener: peers, Dial: s.dial, Secure: s.peerTLS.Accept, Identify: s.peerTLS.Identify, Cluster: s.clusterID, Logger: s.logger,
		Space: s.disk.space, Timing: raftTiming(&s.config),
	})
	if err != nil {
		if peers != nil {
			err = errors.Join(err, peers.Close())
		}
		return err
	}
	s.host, s.peers = host, peer.New(host, s.logger)
	peer.Handle(s.peers, leadersService, s.leaders.serve)
	peer.Handle(s.peers, metadataService, s.serveMetadata)
	s.joins = &joins{
		node: s.node, address: s.config.PeerAddress(), seeds: s.config.JoinAddresses(), host: s.host, peers: s.peers, tls: s.peerTLS, image: s.machine.Image, cluster: s.clusterID,
		leader: s.Controller, logger: s.logger, asked: map[raft.NodeID]joining{}, learned: map[raft.NodeID]string{},
	}
	if s.config.Join == "" {
		s.joins.seeds = s.otherPeers()
		if !s.identity.Joining { // otherwise it was restarted while it joined
			s.joins.patience = joinPatience
		}
	}
	for _, p := range s.config.Peers {
		s.host.Connect(raft.NodeID(p.ID))
	}
	return nil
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

// openPeerTLS reads the certificates for the connections between brokers. It returns nil if these
// have no TLS.
func openPeerTLS(c *config.Config, logger *slog.Logger) (*peer.TLS, error) {
	mode := c.PeerTLSMode()
	if mode == config.PeerTLSOff {
		return nil, nil
	}
	names, err := peer.ParseNames(c.PeerTLSNames)
	if err != nil {
		return nil, fmt.Errorf("peer-tls-names: %w", err)
	}
	files, err := tlsfiles.Open(tlsfiles.Files{Cert: c.PeerTLSCert, Key: c.PeerTLSKey, CA: c.PeerTLSCA}, logger)
	if err != nil {
		return nil, fmt.Errorf("certificates for peer-tls: %w", err)
	}
	t := &peer.TLS{Required: mode == config.PeerTLSRequired, Names: names, Files: files, Logger: logger}
	return t, t.CheckOwn(raft.NodeID(c.NodeID))
}

// peerListen returns the address on which to listen for other brokers: the configured one, or else
// this node's address in the list of peers.
func (s *Server) peerListen() string {
	if s.config.PeerListen != "" && s.config.PeerListen != config.Default().PeerListen {
		return s.config.PeerListen
	}
	return s.config.PeerAddress()
}

// otherPeers returns the addresses of the other initial brokers.
func (s *Server) otherPeers() []string {
	var addresses []string
	for _, p := range s.config.Peers {
		if p.ID != s.config.NodeID {
			addresses = append(addresses, p.Address)
		}
	}
	return addresses
}

// dial connects to another broker, and tries another of its addresses after each failure. It
// implements raft.HostConfig.Dial.
func (s *Server) dial(ctx context.Context, node raft.NodeID, failed int) (net.Conn, error) {
	addresses := s.addressesOf(node)
	if len(addresses) == 0 {
		return nil, fmt.Errorf("%w: the address of node %d is not known", raft.ErrUnreachable, node)
	}
	turn := failed % len(addresses)
	nc, err := s.peerTLS.Dial(ctx, addresses[turn], node)
	s.names.dialed(addresses[turn], err)
	if err != nil && turn > 0 {
		// The error is not wrapped: "connection refused" proves that a node is dead, but not at an
		// address where the node may have been long ago.
		return nil, fmt.Errorf("%w: %s", raft.ErrUnreachable, err.Error())
	}
	return nc, err
}

// addressesOf returns the possible addresses of another broker, best first. The first is the one
// that the broker reported when it registered or asked to join. The second is the one in the
// configuration.
//
// Either may be outdated. A broker that was rebuilt elsewhere registers its new address, while the
// configuration of the others stays the same. If all brokers have moved, only their new
// configuration is right, because they cannot register before they have found one another.
func (s *Server) addressesOf(node raft.NodeID) []string {
	var addresses []string
	if a := s.joins.addressOf(node, s.machine.Image().Brokers[node].PeerAddress); a != "" {
		addresses = append(addresses, a)
	}
	for _, p := range s.config.Peers {
		if raft.NodeID(p.ID) == node && !slices.Contains(addresses, p.Address) {
			addresses = append(addresses, p.Address)
		}
	}
	return addresses
}
