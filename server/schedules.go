package server

import (
	"time"

	"balsa/protocol/rules/schedule"
	"balsa/server/metadata"
	"balsa/server/scheduler"
)

func (s *Server) newScheduler() *scheduler.Scheduler {
	return scheduler.New(scheduler.Config{
		Node:     s.node,
		Watch:    s.machine.Watch,
		Resolver: s.resolver,
		Replica: func(at metadata.TopicPartition) scheduler.Replica {
			if p, err := s.manager.Get(at.Topic, at.Partition); err == nil {
				return p
			}
			return nil
		},
		Blocked:     s.guard.scheduleBlocked,
		ZoneSources: schedule.ZoneSources(),
		Now:         time.Now,
		ClockAgreed: s.nodes.ClockAgreed,
		Logger:      s.logger,
	})
}
