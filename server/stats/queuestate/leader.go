// Package queuestate asks the leaders of a queue's partitions for its length, its rates and its last
// use. A leader sees the clients of all protocols and all groups, so no front end keeps such numbers
// itself. See docs/internals/adr/0047-queue-state.md.
//
// leader.go answers for one partition, ask.go finds the leaders, and queue.go adds their answers up.
// The caller checks the right on the queue itself.
package queuestate

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/partition"
)

const (
	// maxCounting keeps an answer within the timeout of its service.
	maxCounting = 700 * time.Millisecond
	// maxAtOnce bounds the calls or confirmations that one request waits for at the same time.
	maxAtOnce = 64
)

// serve answers for the partitions that this node leads.
func (s *Service) serve(ctx context.Context, _ raft.NodeID, req request) (answers, error) {
	all, deadline := make(answers, len(req.questions)), time.Now().Add(maxCounting)
	var confirming errgroup.Group
	confirming.SetLimit(maxAtOnce)
	for i, q := range req.questions {
		p, err := s.Partitions.Get(q.Topic, q.Partition)
		if err != nil {
			continue
		}
		term := p.Leadership()
		if !p.Leads() {
			continue
		}
		a := &all[i]
		*a = answerFor(p, q, deadline)
		if req.use {
			a.idle, err = p.Idle()
		}
		a.known = err == nil && p.Leadership() == term // otherwise groups may be missing
		if g := s.Partitions.Group(p.ID); a.known && req.confirm {
			confirming.Go(func() error {
				a.known = g != nil && g.ConfirmLeadership(ctx, term.Epoch) == nil
				return nil
			})
		}
	}
	_ = confirming.Wait() // no function fails
	return all, nil
}

func answerFor(p *partition.Partition, q question, deadline time.Time) answer {
	activity, now := p.Delivery().Activity(), time.Now()
	start, end, _ := p.Offsets()
	a := answer{stored: int64(end - start), published: publishedTo(p)}
	for _, d := range p.Delivery().CountDepths(q.group, q.orOthers, deadline) {
		a.groups = append(a.groups, group{
			d.Group, Length{d.Waiting, d.InFlight, d.Delayed, d.DeadLettering}, activity.Of(d.Group, now),
		})
	}
	return a
}

func publishedTo(p *partition.Partition) routing.Count {
	_, end, _ := p.Offsets() // all replicas agree on it, and it survives a restart
	return routing.Count{Total: int64(end), Recent: p.Delivery().Activity().Published(time.Now()).Recent}
}
