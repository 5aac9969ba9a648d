package delivery

import (
	"sync/atomic"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
	"balsa/server/queue/share"
)

// A census reads all records if the queue has a limit of length, and up to the last one with a time
// to live of its own. Otherwise it reads a record only when the queue's time to live has passed
// since its receipt. So a long retention costs neither reads nor memory.

const (
	graceMs = int64(queueing.Grace / time.Millisecond)
	// censusRetryMs is the pause after a failed read.
	censusRetryMs = 1000
	// From longTTLMs on, a queue's time to live ends at a multiple of longTTLStepMs. Otherwise an
	// expiring backlog would cost an entry and a write of dead letters for each millisecond.
	longTTLMs     = 60_000
	longTTLStepMs = 100
)

// ttlMark is the offset after the last known record with a queueing.TTLHeader. Each read for an
// index raises it, so it covers a record before that can be delivered. Safe for concurrent use.
type ttlMark struct{ offset atomic.Int64 }

func (m *ttlMark) end() log.Offset { return log.Offset(m.offset.Load()) }

func (m *ttlMark) raise(to log.Offset) {
	for old := m.end(); old < to; old = m.end() {
		m.offset.CompareAndSwap(int64(old), int64(to))
	}
}

// ttlsAhead is the HighFrom of an ordered or filtered group in which records with a time to live may
// wait. The index of such a group does not read a whole backlog, so a new leader would not find them.
const ttlsAhead = 1

// flagsTTLs says whether the group uses ttlsAhead.
func (s *sharePartition) flagsTTLs() bool { return s.policy.Ordered || s.filter != nil }

// flagTTLs sets ttlsAhead if the group needs it. The caller holds e.mu.
func (e *Engine) flagTTLs(s *sharePartition) {
	if s.flagsTTLs() && s.leader.Start() < e.ttls.end() && s.leader.StoredHighFrom() != ttlsAhead {
		s.knowsTTLs = true
		e.propose(s, s.leader.SetHighFrom(ttlsAhead))
	}
}

// unflagTTLs clears ttlsAhead when all such records are finished. The caller holds e.mu.
func (e *Engine) unflagTTLs(s *sharePartition) {
	if start := s.leader.Start(); s.hasTTLFlag() && start > ttlsAhead && start >= e.ttls.end() {
		e.propose(s, s.leader.SetHighFrom(start))
	}
}

func (s *sharePartition) hasTTLFlag() bool {
	return s.flagsTTLs() && s.leader.StoredHighFrom() == ttlsAhead
}

// ttlOf returns the time to live that a record asks for.
func ttlOf(rec *batch.Record) (ms int64, ok bool) {
	for _, h := range rec.Headers {
		if string(h.Key) == queueing.TTLHeader && h.Value != nil {
			return queueing.TTLMillis(h.Value)
		}
	}
	return 0, false
}

// readCensus reads the next piece that the census needs. It returns true if it may need more. The
// caller holds e.mu.
func (e *Engine) readCensus(s *sharePartition, now int64) (more bool, err error) {
	c := s.census
	eager := c.rules.Limited() || c.next < e.ttls.end()
	if !eager && now < c.readAt {
		return false, nil
	}
	end := e.Log.ReadableEnd(s.config.ReadCommitted)
	if c.next, c.readAt = c.unfinished(c.next, end-1), 0; c.next >= end || !eager && c.rules.TTL < 0 {
		return false, nil
	}
	span := e.findDelays(readSpan{from: c.next, to: end})
	span.now = max(span.now, now) // the clock may just have been set back
	if !eager {
		if at, err := e.firstReceipt(span); err != nil || at+c.rules.TTL > now {
			c.readAt = at + c.rules.TTL
			return false, err
		}
	}
	// The index goes first. It finds the records that are delayed, aborted or unwanted.
	if more, err = e.indexLocked(s, c.next+1); err != nil {
		return false, err
	}
	to := min(s.index.Fed(), end)
	if to <= c.next {
		if more || s.filter != nil {
			return more, nil
		}
		to = end // the index is full
	}
	if c.rules.Limited() {
		e.proposePassed(s, s.index.Pass(min(to, s.index.Fed())))
	}
	err = e.addToCensus(s, span, to)
	return err == nil && c.next < end, err
}

// indexLocked reads one piece for the index, unless that has all records below an offset. It leaves
// a costly filter to the background. The caller holds e.mu.
func (e *Engine) indexLocked(s *sharePartition, below log.Offset) (fed bool, err error) {
	read := e.nextIndexRead(s, indexScope{below: below}, e.Log.ReadableEnd(s.config.ReadCommitted))
	if read.index == nil || s.filter != nil && s.indexing {
		return false, nil
	}
	budget := cpuBudget{left: requestBudget, perByte: requestBudgetPerByte}
	found, err := e.readForIndex(&read, maxReadBytes, &budget)
	if err != nil {
		return false, err
	}
	defer e.recycle(&found)
	if fed = e.feed(s, &read, &found); budget.spent {
		e.indexLater(s, indexScope{below: read.span.to})
	}
	return fed, nil
}

// firstReceipt returns when the broker got the first batch of a span; 0 if there is none.
func (e *Engine) firstReceipt(span readSpan) (int64, error) {
	found, err := e.readStored(span, 1)
	defer e.recycle(&found)
	if err != nil || len(found.data) == 0 {
		return 0, err
	}
	return span.receivedAt(batch.Batch(found.data).Header().MaxTimestamp), nil
}

// readStored reads the first batches of a span, and looks for nothing in them.
func (e *Engine) readStored(span readSpan, maxBytes int) (scanned, error) {
	return e.readForIndex(&indexRead{span: readSpan{from: span.from, to: span.to}}, maxBytes, nil)
}

// addToCensus adds the records of the first piece of a span that lie below an offset. The caller
// holds e.mu.
func (e *Engine) addToCensus(s *sharePartition, span readSpan, to log.Offset) error {
	found, err := e.readStored(span, maxReadBytes)
	if err != nil {
		return err
	}
	defer e.recycle(&found)
	c := s.census
	for i, b := range found.batches {
		if b.First >= to {
			break
		}
		if !b.Skip {
			span.from, span.to = c.next, to
			all, err := s.stretchesOf(found.batch(i), &span)
			if err != nil {
				return storageError(err)
			}
			for _, alike := range all {
				c.add(alike)
			}
		}
		c.next = min(b.Last+1, to)
	}
	return nil
}

// stretchesOf returns the records of a batch that lie in a span.
func (s *sharePartition) stretchesOf(b batch.Batch, span *readSpan) (all []stretch, _ error) {
	rules, received := s.config.Queue, span.receivedAt(b.Header().MaxTimestamp)
	r := b.Records(batch.DefaultMaxInflate)
	defer r.Close()
	for r.Next() {
		rec := r.Record()
		if rec.Offset < span.from || rec.Offset >= span.to {
			continue
		}
		next := stretch{Range: share.Range{First: rec.Offset, Last: rec.Offset}}
		if next.deadline = s.deadlineOf(&rec, received, span); rules.MaxBytes >= 0 {
			next.size = int64(len(rec.Value))
		}
		n := len(all) - 1
		if n >= 0 && all[n].Last+1 == next.First && all[n].deadline == next.deadline && all[n].size == next.size {
			all[n].Last++
		} else {
			all = append(all, next)
		}
	}
	return all, r.Err()
}

// noteFetch makes a member count as idle if its fetch arrives while records are being committed. It
// may have been between two polls when they were produced. The caller holds e.mu.
func (e *Engine) noteFetch(group string) {
	if s := e.partitions[group]; s != nil && e.Log.HighWatermark() < e.admittedEnd {
		s.idleUntil = e.Now().UnixMilli() + graceMs
	}
}

// deadlineOf returns when a record expires; 0: never. Its time to live begins after its delay.
func (s *sharePartition) deadlineOf(rec *batch.Record, received int64, span *readSpan) int64 {
	ttl := s.config.Queue.TTL
	if own, ok := ttlOf(rec); ok && (ttl < 0 || own < ttl) {
		ttl = own
	}
	if ttl < 0 || s.ageless {
		return 0
	}
	due := max(received, min(deliverAt(rec, received, span.delay), received+span.longest))
	if s.leader.Counts().Delayed > 0 {
		if r := s.leader.At(rec.Offset); r.State == share.Available && r.DeliveryCount == 0 {
			due = max(due, r.Until) // queue.delay.ms may have been lowered since
		}
	}
	if received < s.idleUntil || due > received { // a member may be idle when the delay ends
		ttl = max(ttl, graceMs)
	}
	deadline := max(due+ttl, atOnce)
	if ttl >= longTTLMs && ttl == s.config.Queue.TTL {
		return (deadline + longTTLStepMs - 1) / longTTLStepMs * longTTLStepMs
	}
	return deadline
}
