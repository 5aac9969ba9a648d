package server

import (
	"fmt"
	"net/netip"
	"time"

	"balsa/server/admin"
	"balsa/server/internal/amqpserver/management"
)

// openManagement creates RabbitMQ's management API, and opens its sockets if it has an address.
func (s *Server) openManagement() error {
	gate, err := s.gate()
	if err != nil {
		return fmt.Errorf("amqp-management-listen: %w", err)
	}
	started := time.Now()
	api := management.New(management.Config{
		Version: func() string { return s.Version }, Image: s.Image, Resolver: s.resolver, Peers: s.peers,
		Alive:  s.leaders.Alive,
		Recent: s.leaders.Contact.Recent, Trusted: s.trustsPeers(),
		Node: func() management.Node { return s.managedNode(started) }, Depths: s.managedDepths,
		Connections: s.frontEnds.amqp.Connections, Traffic: s.frontEnds.amqp.Traffic,
		PublishRate: s.lastHour.LatestRate,
		Identify:    gate.Identify, Rights: s.frontEnds.amqp.Rights, Audit: s.guard.audit,
	})
	if s.config.AMQPManagementListen == "" {
		return nil
	}
	encryption, err := s.httpTLS()
	if err != nil {
		return fmt.Errorf("amqp-management-listen: %w", err)
	}
	sockets, err := listen(s.platform, s.config.AMQPManagementListen, s.logger)
	if err != nil {
		return fmt.Errorf("amqp-management-listen: %w", err)
	}
	s.frontEnds.management = admin.New(admin.Config{Sockets: sockets, TLS: encryption, Only: api, Logger: s.logger})
	return nil
}

func (s *Server) managedNode(started time.Time) management.Node {
	address, _ := netip.ParseAddrPort(s.AMQPAddr())
	n := management.Node{UptimeMillis: time.Since(started).Milliseconds(), AMQPPort: int32(address.Port())}
	if serving := s.checkServing(); serving.Status != admin.OK {
		n.Fault = serving.Reason
	}
	_, usable, err := s.storage.disk.ForClients()
	switch n.DiskFree = usable; {
	case err != nil:
		n.DiskFree, n.Alarm = -1, fmt.Sprintf("cannot read the free space of the disk: %v", err)
	case usable == 0:
		n.Alarm = "the disk is full: publishers wait until space is free"
	case s.diskCondition().Broken():
		n.Alarm = "the disk " + s.diskCondition().Predicate()
	}
	return n
}

// maxManagedCounting keeps a census within the timeout of its peer service: see maxCounting.
const maxManagedCounting = 400 * time.Millisecond

// managedDepths implements management.Config.Depths. It counts the groups that are named like a topic.
func (s *Server) managedDepths(topics map[string]bool) (all []management.Depth) {
	began := time.Now()
	for _, p := range s.manager.Partitions() {
		l := p.Leadership()
		if !topics[p.Topic] || l.Leader != s.node || !l.Ready {
			continue
		}
		start, end, _ := p.Offsets()
		one := management.Depth{
			TopicPartition: p.TopicPartition(), Epoch: int32(l.Epoch), Start: int64(start), End: int64(end),
		}
		for _, d := range p.Delivery().Depths() {
			if !topics[d.Group] {
				continue
			}
			if d.Waiting > 0 && time.Since(began) < maxManagedCounting {
				countUnread(p, &d)
			}
			group := management.GroupDepth{Group: d.Group, Ready: d.Waiting, Unacked: d.InFlight}
			one.Groups = append(one.Groups, group)
		}
		if p.Leadership() == l { // otherwise Depths may be empty although there are groups
			all = append(all, one)
		}
	}
	return all
}
