package delivery

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/keylimit"
)

// maxReportedKey bounds a key in a report, in bytes. The rest is cut off.
const maxReportedKey = 256

// Report says why messages of a group wait. It names up to maxKeys keys, and reads one record for
// each. Errors are those of Progress.
func (e *Engine) Report(group string, maxKeys int) (keylimit.Report, error) {
	e.indexPiece(group, indexScope{}, &cpuBudget{left: requestBudget}) // the records that have just arrived
	e.mu.Lock()
	s, err := e.update(group)
	if err != nil || s.config.Verdict.Dormant { // a report would tell what the records contain
		defer e.mu.Unlock()
		return keylimit.Report{Paused: err == nil && s.config.Paused}, err
	}
	report, examples := s.index.Report(maxKeys, e.Now().UnixMilli())
	report.Paused, report.Reserved = s.config.Paused, s.config.Reserved
	if s.isFull() {
		report.Overflow = s.config.Queue.Overflow
	}
	e.setTimer(s)
	e.mu.Unlock()
	named := report.Keys[:0]
	for i, k := range report.Keys {
		var found bool
		if k.Key, found, _ = e.keyAt(examples[i]); found { // it may have been deleted just now
			named = append(named, k)
		}
	}
	report.Keys, report.DueSince = named, -1
	if since, ok := e.DueSince(group); ok {
		report.DueSince = since.UnixMilli()
	}
	return report, nil
}

// keyAt returns the beginning of the key of a record. found is false if the offset has no record.
func (e *Engine) keyAt(offset log.Offset) (key []byte, found bool, err error) {
	data, err := e.readBatch(offset, 1)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return nil, false, nil
	}
	if err != nil || len(data) == 0 {
		return nil, false, err
	}
	r := batch.Batch(data).Records(batch.DefaultMaxInflate)
	defer r.Close()
	for r.Next() {
		if rec := r.Record(); rec.Offset == offset {
			return clone(rec.Key[:min(len(rec.Key), maxReportedKey)]), true, nil
		}
	}
	if err := r.Err(); err != nil {
		return nil, false, storageError(err)
	}
	return nil, false, nil
}
