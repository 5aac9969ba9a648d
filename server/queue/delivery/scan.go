package delivery

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/filter"
	"balsa/protocol/rules/priority"
	"balsa/protocol/rules/queueing"
	"balsa/server/queue/lanes"
	"balsa/server/queue/share"
)

// Headers by which the producer of a record in a queue asks for a delay. The leader refuses
// invalid values. In a stored record they mean no delay.
const (
	// DeliverAtHeader is the time at which the record becomes available, in ms since 1970.
	DeliverAtHeader = queueing.DeliverAtHeader
	// DelayHeader is the time between the broker's receipt of the record and its availability, in
	// ms.
	DelayHeader = queueing.DelayHeader
)

// delayPrefix is the common prefix of both headers.
const delayPrefix = "balsa.del"

// readSpan is a range of offsets to read, and what to look for there.
type readSpan struct {
	from, to     log.Offset
	committed    bool           // leave out records of aborted transactions
	keys         bool           // find the keys of records
	priorities   bool           // find their priorities
	delays       bool           // find the delays of records
	delay        int64          // of records that ask for none, in ms
	onlyDates    bool           // ignore delays that count from the receipt of a record
	now          int64          // in ms since 1970
	longest      int64          // delay, in ms
	jumps        []clockJump    // of the clock, until now
	filter       *filter.Policy // leave out records that it does not match; nil: none
	budget       *cpuBudget     // limits the comparisons with filter
	unread       log.Offset     // filter leaves out records from here on
	buffer       []byte         // empty, with room for the batches; nil: scan makes one
	checker      *Engine        // logs invalid delays and priorities; set with delays
	marks        bool           // filter marks the unwanted records before unread
	ttls         *ttlMark       // learns of records with a time to live; set by scan
	queue, group string         // leave out the records for other groups; empty: none
}

func (s *readSpan) empty() bool { return s.from >= s.to }

// findDelays makes s find the delays of records, if the topic is a queue.
func (e *Engine) findDelays(s readSpan) readSpan {
	now := e.Now()
	if s.delays, s.now = e.IsQueue(), now.UnixMilli(); s.delays {
		s.delay, s.jumps = e.Delay().Milliseconds(), e.jumps.until(now)
		s.longest, s.checker = queueing.MaxDelay.Milliseconds(), e
	}
	return s
}

// forGroup makes s leave out the records that are meant for another group, if the topic is a queue.
func (e *Engine) forGroup(s readSpan, group string) readSpan {
	if e.IsQueue() {
		s.queue, s.group = e.Topic, group
	}
	return s
}

// scanned holds the batches of a read.
type scanned struct {
	data    []byte // the batches as they are stored
	ends    []int  // where each of batches ends in data; a skipped hole has no bytes in data
	batches []share.Batch
	open    *openBatch // the only batch, if it was not read because it is open
}

// scan splits a slice that was read for span into batches. It marks the offsets to skip:
// transaction markers, aborted transactions, and holes that compaction has left. An empty slice
// means that all of span is a hole. The result ends before a record that span.budget does not
// allow. It also ends before a damaged batch, as s does then. So nobody acquires such a batch.
func (e *Engine) scan(s *log.Slice, aborted []log.AbortedTxn, span readSpan) (scanned, error) {
	data, err := s.AppendIntact(span.buffer)
	if err != nil {
		return scanned{}, storageError(err)
	}
	found := scanned{data: data}
	span.ttls = &e.ttls
	if s.Bytes == 0 {
		return found, e.skipHole(&found, span.from, span.to-1, 0)
	}
	next := span.from
	for at := 0; at < len(data); {
		b := batch.Batch(data[at:])
		h := b.Header()
		if h.BaseOffset > next {
			if err := e.skipHole(&found, next, h.BaseOffset-1, at); err != nil {
				return scanned{}, err
			}
		}
		at += int(h.Length)
		next = h.NextOffset()
		if h.IsControl() || isAborted(&h, aborted) {
			found.skip(h.BaseOffset, h.LastOffset(), at)
			continue
		}
		parsed := share.Batch{First: h.BaseOffset, Last: h.LastOffset()}
		holes := int64(h.Count) != int64(h.LastOffsetDelta)+1 // compaction removed records from the batch
		filtered := span.filter != nil && (span.marks || parsed.Last >= span.unread)
		needsRules := span.delays || span.priorities || span.group != ""
		if holes || filtered || span.keys || span.delay > 0 || needsRules && mayHaveRules(b[:h.Length], &h) {
			if parsed.Records, err = parseRecords(b[:h.Length], &h, span); err != nil {
				return scanned{}, err
			}
		}
		if span.budget.isSpent() {
			if parsed.Last = span.budget.stop - 1; parsed.Last >= max(parsed.First, span.from) {
				found.add(parsed, at)
			}
			break
		}
		found.add(parsed, at)
	}
	return found, nil
}

// skipHole marks offsets without records to be skipped. Only compaction and mirrors leave such
// offsets. In any other log, skipping would lose records, so it is an error there.
func (e *Engine) skipHole(s *scanned, first, last log.Offset, end int) error {
	if !e.Log.Compacted() {
		return fmt.Errorf("%w: offsets %d to %d have no records although the log was never compacted", kerr.KafkaStorageError, first, last)
	}
	s.skip(first, last, end)
	return nil
}

func (s *scanned) add(b share.Batch, end int) {
	s.batches, s.ends = append(s.batches, b), append(s.ends, end)
}

func (s *scanned) skip(first, last log.Offset, end int) {
	s.add(share.Batch{First: first, Last: last, Skip: true}, end)
}

// batch returns the bytes of one of the batches.
func (s *scanned) batch(i int) []byte {
	if i == 0 {
		return s.data[:s.ends[0]]
	}
	return s.data[s.ends[i-1]:s.ends[i]]
}

// isAborted says whether a batch belongs to one of the aborted transactions.
func isAborted(h *batch.Header, aborted []log.AbortedTxn) bool {
	return h.IsTransactional() && slices.ContainsFunc(aborted, func(t log.AbortedTxn) bool {
		return t.ProducerID == h.ProducerID && t.First <= h.BaseOffset && h.BaseOffset <= t.Last
	})
}

// mayHaveRules returns false if no record of the batch has a header for a delay, a priority, a
// time to live or a recipient. It does not decode the records.
func mayHaveRules(b batch.Batch, h *batch.Header) bool {
	if h.Codec() != batch.CodecNone {
		return true
	}
	for rest := b[batch.HeaderLen:]; ; rest = rest[1:] {
		i := bytes.Index(rest, []byte("balsa."))
		if i < 0 {
			return false
		}
		rest = rest[i:]
		if bytes.HasPrefix(rest, []byte(delayPrefix)) || bytes.HasPrefix(rest, []byte(priority.Header)) ||
			bytes.HasPrefix(rest, []byte(queueing.TTLHeader)) ||
			bytes.HasPrefix(rest, []byte(queueing.RecipientHeader)) {
			return true
		}
	}
}

// roomForRecords returns an empty list with room for the records of a batch. The size of the batch
// bounds it, because the count in the header may be wrong.
func roomForRecords(h *batch.Header) []share.Record {
	const anySize, leastRecordBytes = 4096, 7
	return make([]share.Record, 0, min(max(int(h.Count), 0), max(anySize, int(h.Length)/leastRecordBytes)))
}

// parseRecords returns the offset of each record in a batch that span wants, with the properties
// that span asks for. h is the header of b. It stops when span.budget is spent.
func parseRecords(b batch.Batch, h *batch.Header, span readSpan) ([]share.Record, error) {
	received := span.receivedAt(h.MaxTimestamp) // in a queue, the broker writes the time of receipt there
	out := roomForRecords(h)                    // not nil, which would mean that every offset has a record
	r := b.RecordsBehind(h, batch.DefaultMaxInflate)
	defer r.Close()
	for !span.budget.isSpent() && r.Next() {
		rec := r.Record()
		if span.group != "" && !queueing.Reaches(span.queue, span.group, &rec) {
			continue
		}
		found := share.Record{Offset: rec.Offset}
		found.Unwanted = span.filter != nil && (span.marks || rec.Offset >= span.unread) && rec.Offset >= span.from &&
			!span.budget.wants(span.filter, &rec)
		if found.Unwanted && rec.Offset >= span.unread || span.budget.isSpent() {
			continue
		}
		if span.keys {
			found.Key = lanes.KeyHash(rec.Key)
		}
		if span.priorities {
			found.Priority, found.Rank = priorityOf(&rec)
		}
		if span.delays && (!span.onlyDates || hasDate(&rec)) {
			found.DeliverAt = min(deliverAt(&rec, received, span.delay), received+span.longest)
		}
		if _, ok := ttlOf(&rec); ok && span.ttls != nil {
			span.ttls.raise(h.NextOffset())
		}
		if span.checker != nil {
			span.checker.checkHeaders(&rec, received)
		}
		out = append(out, found)
	}
	if err := r.Err(); err != nil {
		return nil, storageError(err)
	}
	return out, nil
}

func storageError(err error) error { return fmt.Errorf("%w: %w", kerr.KafkaStorageError, err) }

// priorityOf returns the priority of a record, as a level and as a number.
func priorityOf(rec *batch.Record) (priority.Level, uint8) {
	for _, h := range rec.Headers {
		if string(h.Key) == priority.Header {
			rank, _ := priority.Rank(h.Value)
			return priority.Of(h.Value), rank
		}
	}
	return priority.Normal, 0
}

func hasDate(rec *batch.Record) bool {
	return slices.ContainsFunc(rec.Headers, func(h batch.RecordHeader) bool { return string(h.Key) == DeliverAtHeader })
}

// deliverAt returns the time at which a record becomes available, in ms since 1970. It returns 0
// without a delay. The broker got the record at the time received. If the record has no delay header,
// it waits for delay ms.
func deliverAt(rec *batch.Record, received, delay int64) int64 {
	for _, h := range rec.Headers {
		name, base := DeliverAtHeader, int64(0)
		switch string(h.Key) {
		case DeliverAtHeader:
		case DelayHeader:
			name, base = DelayHeader, received
		default:
			continue
		}
		delay = 0
		if ms, ok := queueing.HeaderMillis(name, h.Value); ok && ms > 0 && base+ms > 0 {
			return base + ms
		}
	}
	if delay > 0 {
		return received + delay
	}
	return 0
}

// piece is a part of the log that was read for the delays of its records, or to count them.
type piece struct {
	records []share.Record // of the batches whose records scan has parsed
	holes   []share.Range  // offsets without a record that the group wants
	next    log.Offset     // where the next piece begins
	bytes   int64
}

// readPiece reads the first piece of a span, of at least one batch and about maxReadBytes. The
// piece ends at offset to at the latest. to may lie within a batch; span.to is then larger.
func (e *Engine) readPiece(span readSpan, to log.Offset) (piece, error) {
	slice, aborted, err := e.Log.Read(span.from, span.to, maxReadBytes, span.committed)
	if err != nil {
		return piece{}, err
	}
	defer slice.Release()
	found, err := e.scan(&slice, aborted, span)
	if err != nil {
		return piece{}, err
	}
	p := piece{next: slice.NextOffset, bytes: slice.Bytes}
	if p.next <= span.from || p.next > to {
		p.next = to // the log has nothing more before to, or the last batch ends after it
	}
	if span.budget.isSpent() {
		p.next = min(p.next, span.budget.stop)
	}
	next := span.from
	for _, b := range found.batches {
		if b.Records == nil && !b.Skip { // every offset has a record
			p.hole(next, min(b.First, p.next)-1)
			next = b.Last + 1
			continue
		}
		for _, r := range b.Records {
			if span.from <= r.Offset && r.Offset < p.next {
				p.records = append(p.records, r)
				p.hole(next, r.Offset-1)
				next = r.Offset + 1
			}
		}
	}
	p.hole(next, p.next-1)
	return p, nil
}

func (p *piece) hole(first, last log.Offset) {
	if first <= last {
		p.holes = append(p.holes, share.Range{First: first, Last: last})
	}
}
