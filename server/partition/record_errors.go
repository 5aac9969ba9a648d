package partition

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log/batch"
	"balsa/server/metadata"
)

// maxRecordErrors bounds the records that a RecordErrors names, and so the size of a response.
const maxRecordErrors = 1000

// RecordErrors means that a batch was refused because some of its records are bad (KIP-467). With
// it, a producer can tell the sender of each record whether that record was bad.
type RecordErrors struct {
	Records []RecordError // in the order of the batch, the first maxRecordErrors of them
	Cause   *kerr.Error   // INVALID_RECORD; INVALID_TIMESTAMP if any is wrong; POLICY_VIOLATION if a queue is full
	total   int           // number of bad records
	count   int32         // number of records in the batch
}

// RecordError names a bad record and says why it is bad.
type RecordError struct {
	Index   int32 // in the batch, from 0
	Message string
}

func (e *RecordErrors) Error() string {
	first := e.Records[0]
	return fmt.Sprintf("%d of %d records in the batch cannot be stored; record %d: %s", e.total, e.count, first.Index, first.Message)
}

func (e *RecordErrors) Unwrap() error { return e.Cause }

// recordRules are the conditions that a topic sets for each record.
type recordRules struct {
	keys           bool  // every record needs a key, because the topic is compacted
	oldest, newest int64 // the range of timestamps, in ms since 1970
}

func newRecordRules(c *metadata.TopicConfig, now int64) recordRules {
	r := recordRules{keys: c.CleanupCompact, oldest: -1 << 63, newest: 1<<63 - 1}
	if !c.LogAppendTime && !c.CleanupAck { // otherwise the broker sets the time
		r.oldest = now - c.TimestampBeforeMaxMs
		r.newest = now + min(c.TimestampAfterMaxMs, r.newest-now)
	}
	return r
}

// check returns a *RecordErrors if a record of b breaks the rules. s is the result of
// batch.Inspect. It shows whether any record is bad, so the records of a good batch are not read
// again.
func (r recordRules) check(b batch.Batch, s *batch.Summary) error {
	if !(r.keys && s.WithoutKey > 0) && !r.untimely(s.MinTimestamp) && !r.untimely(s.MaxTimestamp) {
		return nil
	}
	refused := &RecordErrors{Cause: kerr.InvalidRecord, count: s.Header.Count}
	records := b.Records(batch.DefaultMaxInflate)
	defer records.Close()
	for i := int32(0); records.Next(); i++ {
		rec := records.Record()
		var message string
		switch {
		case r.keys && rec.Key == nil:
			message = "a record without a key cannot be stored in a compacted topic"
		case r.untimely(rec.Timestamp):
			refused.Cause = kerr.InvalidTimestamp
			message = fmt.Sprintf("timestamp %d is not between %d and %d, see message.timestamp.before.max.ms and message.timestamp.after.max.ms",
				rec.Timestamp, r.oldest, r.newest)
		default:
			continue
		}
		if refused.total++; refused.total <= maxRecordErrors {
			refused.Records = append(refused.Records, RecordError{i, message})
		}
	}
	if err := records.Err(); err != nil {
		return err
	}
	return refused
}

// untimely says whether a timestamp is outside the allowed range. A record without a timestamp is
// always allowed.
func (r recordRules) untimely(ts int64) bool {
	return ts != batch.NoTimestamp && (ts < r.oldest || ts > r.newest)
}
