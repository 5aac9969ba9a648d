package server

import (
	"context"
	"net/netip"

	"balsa/protocol"
	"balsa/protocol/rules/registering"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/access"
	"balsa/server/kafka/handler"
	"balsa/server/partition/replica"
	"balsa/server/stats/history"
)

// Some parts need each other. The one that is created first gets a method of this file, which it does not
// call before Run. These are the only calls against the order of Server.open.

// ledReplicas is for the archive, whose cache the replicas need.
func (s *Server) ledReplicas() replica.Source { return s.manager.Led() }

// leadershipChanged is for the replicas, whose members are changed by a later part.
func (s *Server) leadershipChanged(id raft.GroupID, l raft.Leadership) {
	s.leaderTable.Changed(id, l)
	s.members.LeadershipChanged(id, l)
}

// keepsRecords is for the coordinator, whose groups the owners need. It says whether a queue keeps its
// records for a group.
func (s *Server) keepsRecords(group, topic string) bool {
	return s.guard.owners == nil || s.guard.owners.Rule().Keeps(group, topic)
}

// disconnectClients is for the monitor of the disk. The front ends refuse new requests by themselves, but
// those under way may wait for the disk for ever.
func (s *Server) disconnectClients() {
	s.frontEnds.kafka.Disconnect()
	s.frontEnds.sqs.Disconnect()
	s.frontEnds.registryPort.Disconnect()
}

// The others are for Kafka's requests that describe the node. The described parts send such requests too.

func (s *Server) health() protocol.Health { return s.status.Health() }

func (s *Server) workers(groups map[string]bool) []history.Visit { return s.status.Workers(groups) }

func (s *Server) exchangeTraffic(ctx context.Context) routing.Traffic {
	return s.frontEnds.amqp.Traffic(ctx).Traffic
}

// pushedTo implements handler.Broker.PushedTo.
func (s *Server) pushedTo(group, member string) (handler.Client, bool) {
	holder, ok := s.frontEnds.push.Holder(group, member)
	return handler.Client{ID: holder.Name, Host: holder.Caller.Host}, ok
}

// registryAnswerer implements handler.Broker.Registry.
func (s *Server) registryAnswerer() func(context.Context, access.Caller, registering.Call) registering.Answer {
	return s.frontEnds.registry.Answerer()
}

// sqsPort returns the port of SQSAddr, or 0 if there is none.
func (s *Server) sqsPort() uint16 {
	address, _ := netip.ParseAddrPort(s.SQSAddr())
	return address.Port()
}
