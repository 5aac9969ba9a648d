package delivery

import "time"

// limitWarningPause is the shortest time between two warnings about the limit of one group.
const limitWarningPause = 10 * time.Minute

// warnOfLimit logs that a fetch gets no records although some wait, because too many are in flight.
// No answer to a fetch can say that. The caller holds e.mu.
func (e *Engine) warnOfLimit(s *sharePartition) {
	n := s.leader.Counts()
	if n.Acquired < int64(s.policy.MaxLocks) || n.Available == 0 && s.leader.End() >= e.Log.HighWatermark() {
		return
	}
	if now := e.Now(); now.Sub(s.warned) >= limitWarningPause {
		s.warned = now
		e.Logger.Warn("messages wait because the limit of messages in flight is reached: see share.partition.max.record.locks",
			"group", s.group, "topic", e.Topic, "partition", e.Partition, "limit", s.policy.MaxLocks)
	}
}
