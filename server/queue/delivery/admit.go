package delivery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/filter"
	"balsa/protocol/rules/queueing"
	"balsa/server/queue/share"
)

// admittedRecord is a record that will wait once it is written. A census may not know it yet.
type admittedRecord struct {
	offset    log.Offset
	size      int64  // of its value
	recipient string // empty: all groups
}

func (r admittedRecord) reaches(group string) bool { return r.recipient == "" || r.recipient == group }

// Admit is called right before a batch is proposed at offset base, in a queue with a limit of length
// or a short time to live. It returns up to most records for which some group has no room. Unless
// there are none, the batch must not be proposed. With most 0, every batch is admitted.
//
// Errors: NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR.
func (e *Engine) Admit(b batch.Batch, base log.Offset, rules queueing.Rules, most int) ([]queueing.Refusal, error) {
	committed := e.Log.HighWatermark()
	e.mu.Lock()
	defer e.mu.Unlock()
	e.admitted = slices.DeleteFunc(e.admitted, func(r admittedRecord) bool {
		return r.offset < committed || r.offset >= base // the latter have failed
	})
	var lengths []groupLength
	for _, group := range e.replicated.ids() {
		s := e.partitions[group]
		if s == nil {
			s, _ = e.update(group) // for noteFetch; nil after an error
		}
		if s != nil && (s.credit > 0 || e.waiting.count(group) > 0) {
			s.idleUntil = e.Now().UnixMilli() + graceMs
		}
		if !rules.Rejects() || most == 0 {
			continue
		}
		switch s, err := e.catchUp(group); {
		case errors.Is(err, kerr.GroupIDNotFound):
		case err != nil:
			return nil, err
		case s.census.isBehind(), e.CaughtUp != nil && !e.CaughtUp():
			return nil, fmt.Errorf("%w: the waiting messages are being counted", kerr.KafkaStorageError)
		case s.census != nil:
			l := groupLength{group: group, length: e.expectedLength(s, committed)}
			l.credit = l.discount(s.usableCredit())
			lengths = append(lengths, l)
		}
	}
	end := base + log.Offset(b.Header().LastOffsetDelta) + 1
	if !rules.Rejects() {
		e.admittedEnd = end
		return nil, nil
	}
	records, err := e.undelayed(b, base)
	if err != nil {
		return nil, err
	}
	refused := refusals(records, base, lengths, rules, most)
	if len(refused) == 0 {
		e.admitted, e.admittedEnd = append(e.admitted, records...), end
	}
	return refused, nil
}

// groupLength is the length of the queue for one group.
type groupLength struct {
	group string
	length
	credit int64 // further records that its consumers take at once
}

// expectedLength returns the waiting records of a group, including unwritten records. The
// caller holds e.mu.
func (e *Engine) expectedLength(s *sharePartition, committed log.Offset) length {
	n := s.census.waiting
	n.add(max(int64(committed-s.census.next), 0), 0) // behind an open transaction or a costly filter
	for _, r := range e.admitted {
		if r.offset >= s.census.next && r.reaches(s.group) && isWaiting(s.leader.At(r.offset)) {
			n.add(1, r.size)
		}
	}
	return n
}

// Overflow returns the value of queue.overflow if some group is at the limit of length, or else "".
func (e *Engine) Overflow() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, group := range e.replicated.ids() {
		if s, err := e.update(group); err == nil && s.isFull() {
			return s.config.Queue.Overflow
		}
	}
	return ""
}

// isFull says whether the group has no room for one more record of average size. The caller holds
// e.mu.
func (s *sharePartition) isFull() bool {
	if !s.config.Queue.Limited() || s.census == nil {
		return false
	}
	n := s.census.waiting
	return n.records > 0 && s.config.Queue.Exceeded(n.records+1, n.bytes+n.bytes/n.records)
}

// undelayed returns the records without a delay of a batch that will get the offset base.
func (e *Engine) undelayed(b batch.Batch, base log.Offset) (records []admittedRecord, _ error) {
	h, delay := b.Header(), e.Delay().Milliseconds()
	r := b.Records(batch.DefaultMaxInflate)
	defer r.Close()
	for r.Next() {
		if rec := r.Record(); deliverAt(&rec, h.MaxTimestamp, delay) <= h.MaxTimestamp {
			records = append(records, admittedRecord{
				base + rec.Offset - h.BaseOffset, int64(len(rec.Value)), queueing.RecipientOf(e.Topic, &rec),
			})
		}
	}
	return records, r.Err()
}

// refusals adds records to lengths one by one, and returns up to most that do not fit.
func refusals(
	records []admittedRecord, base log.Offset, lengths []groupLength, rules queueing.Rules, most int,
) (refused []queueing.Refusal) {
	for _, r := range records {
		if len(refused) == most {
			break
		}
		var full []string
		for _, l := range lengths {
			if r.reaches(l.group) && rules.Exceeded(l.records+1, l.bytes+r.size) {
				full = append(full, l.group)
			}
		}
		if full != nil {
			refused = append(refused, queueing.Refusal{Index: int32(r.offset - base), Groups: full})
			continue
		}
		for i := range lengths {
			if l := &lengths[i]; r.reaches(l.group) {
				l.add(1, r.size)
				l.credit = l.discount(l.credit)
			}
		}
	}
	return refused
}

// DeadLetterRefused writes dead letters for the records of a batch that Admit has refused, one in each
// dead-letter topic of the full groups. It tries once: the records are not stored, and their producer
// learns that.
func (e *Engine) DeadLetterRefused(ctx context.Context, b batch.Batch, refused []queueing.Refusal) (failed error) {
	base, offsets := b.Header().BaseOffset, map[string][]log.Offset{}
	for _, r := range refused {
		for _, group := range r.Groups {
			offsets[group] = append(offsets[group], base+log.Offset(r.Index))
		}
	}
	written := map[string][]log.Offset{} // by topic, ascending
	for _, group := range slices.Sorted(maps.Keys(offsets)) {
		w := letterCollector{engine: e, group: group, config: e.GroupConfig(group)}
		if w.config.DeadLetterTopic == "" || w.config.Verdict.Blocked != "" {
			continue
		}
		topic := w.config.DeadLetterTopic
		err := w.addRefused(b, slices.DeleteFunc(offsets[group], func(o log.Offset) bool {
			_, found := slices.BinarySearch(written[topic], o)
			return found
		}))
		written[topic] = slices.Sorted(slices.Values(append(written[topic], w.offsets...)))
		if err == nil && len(w.letters) > 0 {
			_, err = e.WriteDeadLetters(ctx, topic, w.letters)
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

// addRefused adds dead letters for the records of b with some offsets, if the group wants them.
// They were never stored, so their letters name neither an offset nor an origin.
func (w *letterCollector) addRefused(b batch.Batch, offsets []log.Offset) (err error) {
	var policy *filter.Policy
	if w.config.Filter != "" {
		if policy, err = filter.Parse(w.config.Filter); err != nil {
			return err
		}
	}
	r, budget := b.Records(batch.DefaultMaxInflate), newRequestBudget()
	defer r.Close()
	for r.Next() {
		rec := r.Record()
		_, found := slices.BinarySearch(offsets, rec.Offset)
		if !found || !w.isFor(&rec) || policy != nil && !budget.wants(policy, &rec) {
			continue
		}
		letter := w.letter(&rec, &share.Run{Reason: share.Overflow})
		letter.Headers = slices.DeleteFunc(letter.Headers, func(h batch.RecordHeader) bool {
			return string(h.Key) == queueing.OffsetHeader || string(h.Key) == queueing.OriginHeader
		})
		w.letters, w.offsets = append(w.letters, letter), append(w.offsets, rec.Offset)
	}
	return r.Err()
}
