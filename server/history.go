package server

import (
	"cmp"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/rules/bounds"
	"balsa/server/access"
	"balsa/server/internal/history"
	"balsa/server/internal/observe"
)

func (s *Server) newHistory() *history.Node {
	return history.New(history.Config{
		Peers: s.peers, Image: s.machine.Image, Controller: s.leaders.Controller, Alive: s.nodes.Reaches,
		Bounds: s.bounds, Trusted: s.trustsPeers(), Partitions: s.ledPartitions, Commits: s.coordinator.EachCommit,
		Sessions: func(groups map[string]bool) []history.Visit {
			return append(s.frontEnds.requests.Workers(groups), s.amqpWorkers(groups)...)
		},
	})
}

func (s *Server) ledPartitions() []history.Partition {
	var led []history.Partition
	for p := range observe.Led(s.manager) {
		l := p.Leadership()
		if l.Leader != s.node || !l.Ready {
			continue
		}
		start, end, _ := p.Offsets()
		one := history.Partition{
			TopicPartition: p.TopicPartition(), Name: p.Topic, Epoch: int32(l.Epoch),
			Start: int64(start), End: int64(end), Progress: p.Progress,
		}
		for _, d := range p.Depths(time.Time{}) {
			one.Depths = append(one.Depths, history.Depth{
				Group: d.Group, Waiting: d.Waiting, InFlight: d.InFlight, Delayed: d.Delayed, Finished: d.Finished,
				Epoch: uint32(d.Epoch.Term<<20 + d.Epoch.Number),
			})
		}
		if p.Leadership() == l { // otherwise Depths may be empty although there are groups
			led = append(led, one)
		}
	}
	return led
}

// sqsWorker returns sqs.Config.Receiving. Only a caller who may receive counts as a worker.
func (s *Server) sqsWorker(cache *access.Cache) func(caller access.Caller, queue string, wait time.Duration) {
	return func(caller access.Caller, queue string, wait time.Duration) {
		image := s.Image()
		var rights *access.Rights
		if s.guard.authorizer != nil {
			rights = cache.Rights(caller, s.guard.authorizer(), image)
		}
		t := image.TopicsByName[queue]
		if t == nil || !rights.May(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, queue) ||
			!rights.May(kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, queue) {
			return
		}
		s.lastHour.Asked(history.Visit{
			Group: queue, Topic: t.ID, Client: caller.ClientID, Host: caller.Host,
			User: bounds.Caller(caller.Principal),
		}, wait)
	}
}

// amqpWorkers returns the AMQP consumers of some queues on this node.
func (s *Server) amqpWorkers(groups map[string]bool) (all []history.Visit) {
	image := s.Image()
	for _, c := range s.frontEnds.amqp.Connections() {
		for i, consumer := range c.Consumers {
			if t := image.TopicsByName[consumer.Topic]; t != nil && groups[t.Name] {
				all = append(all, history.Visit{
					Group: t.Name, Topic: t.ID, Member: fmt.Sprint(s.node, "/", c.Address, "/", i),
					Client: cmp.Or(c.Name, c.Product, c.Caller.ClientID), Host: c.Caller.Host,
				})
			}
		}
	}
	return all
}
