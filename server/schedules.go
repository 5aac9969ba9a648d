package server

import (
	"context"
	"time"

	"balsa/server/cluster"
	"balsa/server/internal/scheduler"
)

// runSchedules sends the ticks of schedules until ctx ends. It begins when the broker serves clients,
// because a starting node replays old metadata.
func (s *Server) runSchedules(ctx context.Context) {
	select {
	case <-s.stage.ready:
	case <-ctx.Done():
		return
	}
	scheduler.New(scheduler.Config{
		Node:     s.node,
		Watch:    s.machine.Watch,
		Resolver: s.resolver,
		Replica: func(at cluster.TopicPartition) scheduler.Replica {
			if p, err := s.manager.Get(at.Topic, at.Partition); err == nil {
				return p
			}
			return nil
		},
		Blocked: s.guard.scheduleBlocked,
		Now:     time.Now,
		Logger:  s.logger,
	}).Run(ctx)
}

// scheduleBlocked returns the reason why a schedule may not send, or "" if it may.
func (g *guard) scheduleBlocked(image *cluster.Image, queue, name string) string {
	if g.owners == nil {
		return ""
	}
	return g.owners.RuleAt(image).ScheduleBlocked(queue, name)
}
