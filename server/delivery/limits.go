package delivery

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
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
