package queuestate

import (
	"context"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/partition"
)

// Config connects a Service to its node. All fields are required.
type Config struct {
	Peers      *peer.Peers
	Resolver   *metadata.Resolver
	Partitions *partition.Manager
	Leader     func(topic metadata.TopicID, partition int32) raft.Leadership
	Alive      func(raft.NodeID) bool
}

// Service asks leaders, and answers for the partitions that its node leads. Safe for concurrent use.
type Service struct{ Config }

// New returns a Service that answers the other nodes.
func New(c Config) *Service {
	s := &Service{c}
	peer.Handle(c.Peers, service, s.serve)
	return s
}

// Confirmation says which leaders must have a majority confirm that they still lead.
type Confirmation uint8

// The confirmations. A leader that is cut off has old numbers until it steps down.
const (
	ConfirmNone Confirmation = iota
	ConfirmOwn               // those on this node; the others are within reach, which is nearly as good
	ConfirmAll               // before anything final
)

// Options are the options of Ask.
type Options struct {
	Confirm Confirmation
	// Use asks for Queue.Idle.
	Use bool
	// Rights leaves out the groups and the subscriptions that a user may not describe. nil: all count.
	Rights routing.Rights
}

// followTime is how long Ask follows leaders that move.
const followTime = 500 * time.Millisecond

// Ask returns the states of some queues or streams, in their order. It sends one call to each node that
// leads one of their partitions, and to no other. A node that hangs costs two seconds.
func (s *Service) Ask(ctx context.Context, image *metadata.Image, o Options, topics ...*metadata.Topic) []Queue {
	var questions []question
	ends := make([]int, len(topics))
	for i, t := range topics {
		questions = s.appendQuestions(questions, image, t, o)
		ends[i] = len(questions)
	}
	all := make(answers, len(questions))
	timers.FollowLeader(ctx, followTime, func() bool { return !s.askLeaders(ctx, image, o, questions, all) })
	queues, begin := make([]Queue, len(topics)), 0
	for i, t := range topics {
		queues[i], begin = sum(t, all[begin:ends[i]], o), ends[i]
	}
	return queues
}

// askLeaders fills in the answers that are not known yet. It returns false if some remain.
func (s *Service) askLeaders(ctx context.Context, image *metadata.Image, o Options, qs []question, all answers) bool {
	byNode := map[raft.NodeID][]int{}
	for i, q := range qs {
		if !all[i].known {
			leader := s.leaderOf(image, q.TopicPartition)
			byNode[leader] = append(byNode[leader], i)
		}
	}
	delete(byNode, raft.NoNode)
	var asking sync.WaitGroup
	for node, which := range byNode {
		confirm := o.Confirm == ConfirmAll || o.Confirm == ConfirmOwn && node == s.Peers.Node()
		req := request{use: o.Use, confirm: confirm}
		for _, i := range which {
			req.questions = append(req.questions, qs[i])
		}
		asking.Go(func() {
			got, err := peer.Call(ctx, s.Peers, node, service, req)
			if peer.Complete(got, len(which), err) != nil {
				return
			}
			for k, i := range which {
				all[i] = got[k]
				all[i].leader = node
			}
		})
	}
	asking.Wait()
	for i := range all {
		if !all[i].known {
			return false
		}
	}
	return true
}

// leaderOf returns the node to ask about a partition, or raft.NoNode.
func (s *Service) leaderOf(image *metadata.Image, p metadata.TopicPartition) raft.NodeID {
	leader := s.Leader(p.Topic, p.Partition).Leader
	if placed, _ := image.Partition(p.Topic, p.Partition); leader == raft.NoNode && len(placed.Replicas) > 0 {
		leader = placed.Replicas[0] // it leads a new partition before its announcement has come
	}
	if leader == raft.NoNode || !s.Alive(leader) {
		return raft.NoNode
	}
	return leader
}
