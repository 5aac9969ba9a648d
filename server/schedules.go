package server

import (
	"time"

	"balsa/internal/rules/schedule"
	"balsa/server/cluster"
	"balsa/server/internal/scheduler"
	"balsa/server/metrics"
)

func (s *Server) newScheduler() *scheduler.Scheduler {
	return scheduler.New(scheduler.Config{
		Node:     s.node,
		Watch:    s.machine.Watch,
		Resolver: s.resolver,
		Replica: func(at cluster.TopicPartition) scheduler.Replica {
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

func (s *Server) scheduleCounts() metrics.Schedules {
	stats := s.scheduler.Stats()
	counts := metrics.Schedules{Sent: stats.Sent, Skipped: stats.Skipped, Overlaps: stats.Overlaps, Failures: stats.Failures}
	for _, next := range stats.Next {
		counts.Next = append(counts.Next, metrics.NextTick(next))
	}
	return counts
}

// scheduleBlocked returns the reason why a schedule may not send, or "" if it may.
func (g *guard) scheduleBlocked(image *cluster.Image, queue, name string) string {
	if g.owners == nil {
		return ""
	}
	return g.owners.RuleAt(image).ScheduleBlocked(queue, name)
}
