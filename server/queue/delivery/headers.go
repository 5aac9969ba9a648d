package delivery

import (
	"time"

	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
)

// headerWarningInterval is the least time between two lines about the headers of a partition.
const headerWarningInterval = time.Hour

// checkHeaders logs a stored record whose delay or priority is invalid. A log may have such
// records, for example with queue.invalid.headers=ignore. The broker got the record at the time received.
func (e *Engine) checkHeaders(rec *batch.Record, received int64) {
	c := queueing.HeaderChecker{Now: received, Ranks: true}
	for _, h := range rec.Headers {
		err := c.Add(h.Key, h.Value)
		if err == nil {
			continue
		}
		if _, due := e.warnings.Due(struct{}{}, e.Now(), headerWarningInterval); due {
			e.Logger.Warn("a stored message has an invalid delay or priority, which may be ignored",
				"topic", e.Topic, "partition", e.Partition, "offset", rec.Offset, "problem", err)
		}
		return
	}
}
