package mirror

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
	"balsa/protocol/rules/mirroring"
)

// Batches and the entries of older message formats begin alike.
const (
	lengthAt, lengthEnd = 8, 12
	magicAt             = 16
)

// nextEntry splits the first batch or legacy message off. entry is nil if it is not whole: a response
// may end anywhere.
func nextEntry(data []byte) (entry, rest []byte, err error) {
	if len(data) <= magicAt {
		return nil, nil, nil
	}
	size := lengthEnd + int64(int32(binary.BigEndian.Uint32(data[lengthAt:])))
	if size <= magicAt {
		return nil, nil, fmt.Errorf("a batch has %d bytes", size)
	}
	if size > int64(len(data)) {
		return nil, nil, nil
	}
	return data[:size], data[size:], nil
}

func damaged(offset int64, err error) error {
	return stopf("the source's log is damaged at offset %d: %w", offset, err)
}

// take handles the answer to a fetch for one partition, and moves the cursor. It returns nil if there is
// nothing to write. drained says that the whole response was empty, so no limit has held records back.
func (l *lane) take(c *cursor, sp *kmsg.FetchResponseTopicPartition, sent time.Time, drained bool) (*write, error) {
	data := sp.RecordBatches
	if c.unverified {
		var err error
		if data, err = c.verify(data, drained && sp.HighWatermark >= c.end); err != nil || c.unverified {
			return nil, err
		}
	}
	if sp.HighWatermark < c.end { // a new leader may still be learning it
		return nil, atSource(errors.New("its high watermark is below the end of the copy"))
	}
	run, err := c.collect(data)
	if err != nil {
		return nil, err
	}
	if err := c.checkTombstones(run, sent); err != nil {
		return nil, err
	}
	p, source := c.progress(), bounds{sp.LogStartOffset, sp.LastStableOffset, sp.HighWatermark}
	p.observe(source, sent)
	w := c.writeOf(run, sp)
	if w == nil && p.read().has(source) || l.mode == observing { // else a write has to succeed
		p.succeed()
	}
	if l.mode == observing {
		c.located, c.retry = false, time.Now().Add(time.Second) // another command may be copying
		return nil, nil
	}
	if w != nil {
		c.start, c.end, c.from = max(c.start, w.Start), w.next, max(c.from, w.next)
		c.hasRecords = c.hasRecords || len(w.batches) > 0
	}
	return w, nil
}

// verify compares the first fetched batch with the last batch of the copy, and returns the data behind
// it. The cursor stays unverified if there is no whole batch, unless compaction has left none.
func (c *cursor) verify(data []byte, drained bool) (rest []byte, err error) {
	entry, rest, err := nextEntry(data)
	if err != nil {
		return nil, damaged(c.last.Base, err)
	}
	switch {
	case entry == nil: // the source may be loading it from an archive
		c.unverified = !(drained && c.topic.rules.compacted)
		return nil, nil
	case entry[magicAt] < batch.Magic: // the copy has its records in another format
		c.unverified = false
		return data, nil
	}
	h, err := batch.ParseHeader(entry)
	if err != nil {
		return nil, damaged(c.last.Base, err)
	}
	if found := mirroring.BatchOf(&h, int32(h.Epoch)); found.Base >= c.last.Next {
		rest = data // compaction has removed it
	} else if !found.Matches(c.last) {
		return nil, divergedAt(c.last.Base)
	}
	c.unverified = false
	return rest, nil
}

// run is a sequence of whole batches.
type run struct {
	batches []byte
	records int64
	next    int64 // the offset after the last batch
	holes   bool  // some offsets from the cursor to next have no record
}

// collect returns the whole batches at the beginning of data. They share its memory, unless they are
// converted from an older format.
func (c *cursor) collect(data []byte) (run, error) {
	if len(data) > magicAt && data[magicAt] < batch.Magic {
		converted, rest, err := convertLegacy(data, c.from)
		if err != nil {
			return run{}, damaged(c.from, err)
		}
		if data = converted; len(converted) == 0 {
			data = rest
		}
	}
	r := run{next: c.end}
	for rest := data; ; rest = data[len(r.batches):] {
		h, ok, err := nextBatch(rest, r.next)
		if err != nil && len(r.batches) == 0 { // else the next fetch begins with that batch
			return run{}, err
		}
		if !ok {
			return r, nil
		}
		r.holes = r.holes || int64(h.BaseOffset) > max(r.next, c.from) || h.Count <= h.LastOffsetDelta
		if !h.IsControl() {
			r.records += min(int64(h.Count), max(0, int64(h.NextOffset())-c.from)) // the log may start inside it
		}
		r.next, r.batches = int64(h.NextOffset()), data[:len(r.batches)+int(h.Length)]
	}
}

// nextBatch checks the first batch of data, which must not begin before an offset. ok is false if there is
// no whole batch of format 2.
func nextBatch(data []byte, next int64) (h batch.Header, ok bool, _ error) {
	entry, _, err := nextEntry(data)
	if err == nil && (entry == nil || entry[magicAt] < batch.Magic) {
		return h, false, nil
	}
	if err == nil {
		h, err = batch.ParseHeader(entry)
	}
	switch {
	case err != nil:
		return h, false, damaged(next, err)
	case !batch.Batch(entry).CheckCRC():
		return h, false, damaged(int64(h.BaseOffset), errors.New("the checksum is wrong"))
	case int64(h.BaseOffset) < next || h.NextOffset() <= h.BaseOffset:
		return h, false, divergedAt(int64(h.BaseOffset))
	}
	return h, true, nil
}

// longestJump is the step by which a copy approaches a distant log start. The target limits a write.
const longestJump = 1 << 39

// writeOf returns the write that stores a run and follows the source's log start, or nil if there is
// nothing to do.
func (c *cursor) writeOf(r run, sp *kmsg.FetchResponseTopicPartition) *write {
	w := &write{partition: c.partition, cursor: c, batches: r.batches, records: r.records, next: r.next}
	// A later log start belongs to records that this fetch has not brought.
	w.End, w.Start = c.end, max(0, min(sp.LogStartOffset, c.from))
	switch {
	case c.from-c.end > 2*longestJump:
		w.batches, w.records, w.Start, w.next = nil, 0, c.end+longestJump, c.end+longestJump
	case len(r.batches) > 0:
	case c.from > c.end && sp.HighWatermark > c.from:
		return nil // the source's first batch may begin before its log start, so the copy must not pass it
	case c.from > c.end:
		w.Start, w.next = c.from, c.from
	case w.Start <= c.start:
		return nil
	}
	return w
}
