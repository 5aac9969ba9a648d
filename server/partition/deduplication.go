package partition

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/queueing"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/queue/delivery"
)

// deduplication knows the messages that may be repeated while this replica leads
// (queue.deduplication). A leader first reads their ids from the log, because they must be there
// before it takes its first record: see keptForIDs.
type deduplication struct {
	delivery *delivery.Engine
	term     raft.Leadership
	content  bool // queue.deduplication is content
	// untilDone means that queue.deduplication.until is done: the ids are in open, not in recent.
	untilDone bool
	memory    *bounds.Account // counts the ids in recent, open and proposed

	// read is closed when the ids were read, or when that failed with err. Producers wait for it
	// until the deadline.
	read     chan struct{}
	err      error
	deadline context.Context //nolint:containedctx // one limit for all producers that wait
	cancel   context.CancelFunc

	// The fields below belong to readIDs until read is closed. Then Partition.mu guards them.
	steps    timers.Steps
	recent   recentIDs              // of committed records
	open     openIDs                // of committed records
	inFlight []proposedIDs          // of batches that are not yet in recent or open, oldest first
	proposed map[recordID]recordRef // the records in inFlight
}

// proposedIDs are the ids of all records of a batch.
type proposedIDs struct {
	in  *Append
	ids []recordID
}

// recordRef is a record in a proposed batch.
type recordRef struct {
	in    *Append
	delta int // its offset, counted from that of the batch
}

// deduplicated returns the ids of this leader's term. If nobody has asked in this term, or if the
// topic's configuration has changed, it begins to read them. Errors: NOT_LEADER_OR_FOLLOWER, also if
// reading takes long, and KAFKA_STORAGE_ERROR. The client should retry.
func (p *Partition) deduplicated() (*deduplication, error) {
	p.mu.Lock()
	_, l, err := p.leaderForProposal()
	if err != nil {
		p.mu.Unlock()
		return nil, err
	}
	c := p.config.Load()
	if !p.ids.fits(l, c) {
		if p.forgetIDs(); p.life.Err() != nil {
			p.mu.Unlock()
			return nil, kerr.NotLeaderForPartition
		}
		p.ids = p.beginReading(l, c)
	}
	d := p.ids
	p.mu.Unlock()
	select {
	case <-d.read:
		return d, d.err
	case <-d.deadline.Done():
	}
	select {
	case <-d.read:
		return d, d.err
	default:
		return nil, fmt.Errorf("%w: the new leader is still reading the ids of recent messages", kerr.NotLeaderForPartition)
	}
}

// fits says whether d is for this term and configuration, and was not given up. d may be nil.
func (d *deduplication) fits(l raft.Leadership, c *metadata.TopicConfig) bool {
	return d != nil && d.term == l && d.content == c.DeduplicateContent && d.untilDone == c.DeduplicateUntilDone &&
		d.recent.window == c.DeduplicationWindowMs
}

// beginReading returns a deduplication whose ids are being read. The caller holds p.mu.
func (p *Partition) beginReading(l raft.Leadership, c *metadata.TopicConfig) *deduplication {
	d := &deduplication{
		term: l, content: c.DeduplicateContent, read: make(chan struct{}), proposed: map[recordID]recordRef{},
		recent:    recentIDs{window: c.DeduplicationWindowMs, memory: p.accounts.ids},
		memory:    p.accounts.ids,
		untilDone: c.DeduplicateUntilDone, open: openIDs{done: p.isDone, memory: p.accounts.ids},
		delivery: p.delivery,
	}
	d.deadline, d.cancel = context.WithTimeout(p.life, readyTimeout)
	// If the configuration has changed within a term, records may be in flight.
	settled := p.next <= p.highWatermark()
	p.readingIDs.Go(func() {
		defer d.cancel()
		err := p.readIDs(d, settled)
		p.mu.Lock()
		defer p.mu.Unlock()
		if d.err = err; err != nil && p.ids == d {
			p.ids = nil // the next producer tries again
		}
		if p.ids != d {
			d.clear()
		}
		close(d.read)
	})
	return d
}

// isDone says whether no share group will get a record any more.
func (p *Partition) isDone(o log.Offset) bool { return o < p.logStartOffset() || p.delivery.Done(o) }

// remember adds the id of a committed record.
func (d *deduplication) remember(id recordID, s storedRecord) {
	if !d.untilDone {
		d.recent.add(id, s)
	} else if !d.open.done(s.offset) {
		d.open.add(id, s)
	}
}

// original returns the committed record that a record with this id repeats.
func (d *deduplication) original(id recordID, now int64) (storedRecord, bool) {
	if d.untilDone {
		return d.open.find(id)
	}
	return d.recent.find(id, now)
}

func (d *deduplication) clear() {
	d.recent.clear()
	d.open.clear()
	d.memory.Add(-int64(len(d.proposed)))
	clear(d.proposed)
	d.inFlight = nil
}

// forgetIDs frees the memory for the ids. The caller holds p.mu.
func (p *Partition) forgetIDs() {
	d := p.ids
	if p.ids = nil; d == nil {
		return
	}
	select {
	case <-d.read:
		d.clear()
	default: // beginReading clears them
	}
}

// expireIDs frees the memory for ids that are not needed any more: those older than the window or
// done, or all of them if this replica has lost the leadership.
func (p *Partition) expireIDs() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ids == nil {
		return
	}
	c := p.config.Load()
	if _, l, err := p.leader(-1); err != nil || !c.DeduplicateIDs || !p.ids.fits(l, c) {
		p.forgetIDs()
		return
	}
	select {
	case <-p.ids.read:
		p.ids.applySettled()
		p.ids.expire(p.now())
		p.ids.open.sweep()
	default:
	}
}

// expire forgets the ids that are older than the window. If the clock was set, the others keep their
// age. The caller holds Partition.mu.
func (d *deduplication) expire(now time.Time) {
	if step := d.steps.Next(now); step != 0 {
		d.recent.shift(step.Milliseconds())
	}
	d.recent.expire(now.UnixMilli())
}

// awaitIDReaders waits for the goroutines of beginReading. The partition's life has ended.
func (p *Partition) awaitIDReaders() {
	p.mu.Lock()
	p.forgetIDs()
	p.mu.Unlock()
	p.readingIDs.Wait()
}

// idReadBytes is the size of the pieces in which the log is read.
const idReadBytes = 1 << 20

// readIDs reads the ids of the records that may be repeated. Unless settled is true, it first waits for
// the records that are in flight.
func (p *Partition) readIDs(d *deduplication, settled bool) error {
	if !settled {
		// This entry changes nothing. When it is committed, so are all records before it.
		start := binary.BigEndian.AppendUint64(nil, 0)
		if err := p.group.Load().ProposeIn(d.term.Epoch, batch.KindLogStart, start).Wait(p.life); err != nil {
			return produceError(err)
		}
	}
	from, end := p.logStartOffset(), p.highWatermark()
	if !d.untilDone {
		from = p.keptForIDs()
	}
	for from < end {
		next, err := p.readIDPiece(d, from, end)
		switch {
		case p.life.Err() != nil:
			return kerr.NotLeaderForPartition
		case errors.Is(err, kerr.OffsetOutOfRange) && from < p.logStartOffset():
			next = p.logStartOffset() // records were deleted meanwhile
		case err != nil:
			return fmt.Errorf("read the ids of recent messages: %w", err)
		}
		from = next
	}
	return nil
}

// readIDPiece reads the ids of some records from an offset on, and returns the offset after them.
func (p *Partition) readIDPiece(d *deduplication, from, end log.Offset) (next log.Offset, err error) {
	p.slots <- struct{}{} // the leader of many partitions reads a few of them at a time
	defer func() { <-p.slots }()
	slice, _, err := p.read(from, end, idReadBytes, true, false)
	if err != nil {
		return 0, err
	}
	defer slice.Release()
	if slice.Bytes == 0 {
		return end, nil
	}
	data, err := slice.AppendVerified(nil)
	if err != nil {
		return 0, readError(err)
	}
	for len(data) > 0 {
		b := batch.Batch(data)
		h := b.Header()
		data = data[h.Length:]
		if h.IsControl() || h.IsTransactional() { // from the time before the topic had this configuration
			continue
		}
		if err := d.learn(b[:h.Length], &h, from); err != nil {
			return 0, err
		}
	}
	return slice.NextOffset, nil
}

// learn remembers the records of a stored batch from an offset on.
func (d *deduplication) learn(b batch.Batch, h *batch.Header, from log.Offset) error {
	r := b.Records(batch.DefaultMaxInflate)
	defer r.Close()
	for r.Next() {
		rec := r.Record()
		id := idOf(&rec, d.content).forGroup(queueing.RecipientOf(d.delivery.Topic, &rec))
		if id != (recordID{}) && rec.Offset >= from {
			d.remember(id, storedRecord{rec.Offset, h.MaxTimestamp})
		}
	}
	if err := r.Err(); err != nil {
		return readError(err)
	}
	return nil
}

// keptForIDs returns the offset from which on records must stay in the log, although they were
// acknowledged, so that the next leader finds their ids: the first record of the window.
func (p *Partition) keptForIDs() log.Offset {
	window := milliseconds(p.config.Load().DeduplicationWindowMs)
	return max(p.receivedBefore(p.delivery.Ago(window)), p.logStartOffset())
}

// withoutKept returns how much of the records below an offset may be deleted.
func (p *Partition) withoutKept(to log.Offset) log.Offset {
	if c := p.config.Load(); to <= p.logStartOffset() || !c.DeduplicateIDs || c.DeduplicateUntilDone {
		return to
	}
	if !p.mayDelete.Holds(p.now()) {
		return p.logStartOffset()
	}
	return min(to, p.keptForIDs())
}
