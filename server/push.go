package server

import (
	"balsa/server/metadata"
	"balsa/server/queue/delivery"
	"balsa/server/queue/push"
)

// openPush creates the service that pushes records to consumers. Every node runs one, because any node
// may lead their queues.
func (s *Server) openPush(memory *delivery.Memory) {
	s.frontEnds.push = push.New(push.Config{
		Incarnation: s.controller.Broker.Incarnation,
		Peers:       s.peers,
		Trusted:     s.trustsPeers(),
		Image:       s.machine.Image,
		Leader:      s.leaders.Leader,
		Refuses:     s.host.Refuses,
		Memory:      memory,
		Guard:       s.frontEnds.requests,
		Engine: func(at metadata.TopicPartition) (*delivery.Engine, error) {
			p, err := s.manager.Get(at.Topic, at.Partition)
			if err != nil {
				return nil, err
			}
			if !p.Leads() {
				s.manager.Hurry(at.Topic, at.Partition)
			}
			return p.Delivery(), nil
		},
		Engines: func() (all []*delivery.Engine) {
			for _, p := range s.manager.Partitions() {
				all = append(all, p.Delivery())
			}
			return all
		},
	})
}
