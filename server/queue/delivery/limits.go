package delivery

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/rules/bounds"
)

// limitWarningPause is the shortest time between two warnings about the limit of one group.
const limitWarningPause = 10 * time.Minute

// overLimitFrom is the number of records in flight at which SQS answers OverLimit. A lower limit is a
// throttle that somebody has set on purpose, so it is no error.
const overLimitFrom = 120_000

// reportLimit logs that a fetch gets no records although some wait, because too many are in flight.
// It also returns an error for that, if the fetch wants one. The caller holds e.mu.
func (e *Engine) reportLimit(s *sharePartition, wantsError bool) error {
	n := s.leader.Counts()
	if n.Acquired < int64(s.policy.MaxLocks) || n.Available == 0 && s.leader.End() >= e.Log.HighWatermark() {
		return nil
	}
	if _, due := s.limitWarning.Due(e.Now(), limitWarningPause); due {
		e.Logger.Warn("messages wait because the limit of messages in flight is reached: see share.partition.max.record.locks",
			"group", s.group, "topic", e.Topic, "partition", e.Partition, "limit", s.policy.MaxLocks)
	}
	if !wantsError || s.policy.MaxLocks < overLimitFrom {
		return nil
	}
	return fmt.Errorf("%w: the limit of %d messages in flight is reached", kerr.PolicyViolation, s.policy.MaxLocks)
}

// admitGroup refuses a further share group if the partition has too many, in all or of its user.
func (e *Engine) admitGroup(group string) error {
	userOf := func(group string) string { return e.Bounds.UserOf(bounds.Group, group) }
	groups := e.Bounds.Ledger(bounds.ShareGroups)
	for _, other := range e.replicated.ids() {
		groups.Add(userOf(other), 1)
	}
	return groups.Check(userOf(group), 1)
}

// countStep is the change of an index, in bytes, from which on a fetch counts it. Tick counts any.
const countStep = 32 << 10

// countIndex brings the account of a group's index up to date, if that has changed by at least step
// bytes. While the group's user is at the limit, the index stops growing. The caller holds e.mu.
func (e *Engine) countIndex(s *sharePartition, step int) {
	if e.Indexes == nil || s.index == nil {
		return
	}
	if n := s.index.Memory() + s.census.memory(); max(n-s.counted, s.counted-n) >= step {
		if s.memory == nil {
			s.memory = e.Indexes.Open("")
		}
		s.memory.Assign(e.Bounds.UserOf(bounds.Group, s.group))
		s.memory.Set(int64(n))
		s.counted, s.crowded = n, n >= countStep && s.memory.Check(1) != nil
	}
	s.index.SetCrowded(s.crowded)
}
