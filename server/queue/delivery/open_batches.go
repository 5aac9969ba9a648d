package delivery

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/memory"
	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/queue/lanes"
	"balsa/server/queue/share"
)

// A fair group may take one record from each of many large batches, and the next ones with the next
// fetch. A batch can only be decompressed as a whole. So the leader keeps such batches open: in memory,
// decompressed, and with the keys of their records.

const (
	// maxColdBytes bounds the cold batches of a partition. A batch is cold if it was used only
	// once, and no key is known to need it again. Without the bound, scattered records would fill
	// the memory.
	maxColdBytes = 4 << 20
	// A batch is closed when all its records were sent, or when it was not used for openIdle. If room
	// is short, it is closed after openCrowded. To close the oldest would not do: turns go round.
	openIdle    = 5 * time.Second
	openCrowded = time.Second
	// shareRecordBytes is the size of a share.Record.
	shareRecordBytes = 32
)

// openBatch is a batch whose records are at hand.
type openBatch struct {
	share.Batch // with keys and priorities
	stored      batch.Batch
	inflated    *batch.Inflated
	sent        atomic.Int64 // records in responses
	cold        bool         // see maxColdBytes; guarded by openBatches.mu
	used        time.Time    // guarded by openBatches.mu
}

// openStored decompresses a stored batch.
func openStored(stored batch.Batch, b share.Batch) (*openBatch, error) {
	open := &openBatch{Batch: share.Batch{First: b.First, Last: b.Last}, stored: slices.Clone(stored)}
	open.Records = roomForRecords(new(stored.Header()))
	var err error
	open.inflated, err = open.stored.Inflate(memory.InflatedBatch.Bytes(), func(r *batch.Record) {
		found := share.Record{Offset: r.Offset, Key: lanes.KeyHash(r.Key)}
		found.Priority, found.Rank = priorityOf(r)
		open.Records = append(open.Records, found)
	})
	return open, err
}

func (b *openBatch) size() int64 {
	return int64(len(b.stored) + b.inflated.Size() + cap(b.Records)*shareRecordBytes)
}

// openBatches has the open batches of one partition. Safe for concurrent use.
type openBatches struct {
	node *atomic.Int64 // the bytes of all partitions

	mu    sync.Mutex      // guards the fields below
	term  raft.Leadership // in which the batches were read: another leader may have replaced them
	all   []*openBatch    // ascending
	bytes int64
}

// search returns the position of the batch with an offset. The caller holds o.mu.
func (o *openBatches) search(offset log.Offset) (i int, found bool) {
	i, _ = slices.BinarySearchFunc(o.all, offset, func(b *openBatch, offset log.Offset) int { return cmp.Compare(b.Last, offset) })
	return i, i < len(o.all) && o.all[i].First <= offset
}

// find returns the open batch with an offset, or nil.
func (o *openBatches) find(term raft.Leadership, offset log.Offset, now time.Time) *openBatch {
	o.mu.Lock()
	defer o.mu.Unlock()
	i, found := o.search(offset)
	if !found || term != o.term {
		return nil
	}
	o.all[i].used, o.all[i].cold = now, false
	return o.all[i]
}

// next returns the first offset of the first open batch after an offset, but at most end.
func (o *openBatches) next(term raft.Leadership, offset, end log.Offset) log.Offset {
	o.mu.Lock()
	defer o.mu.Unlock()
	if i, found := o.search(offset); !found && i < len(o.all) && term == o.term {
		return min(o.all[i].First, end)
	}
	return end
}

// add keeps a batch open if there is room.
func (o *openBatches) add(term raft.Leadership, b *openBatch, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if term != o.term {
		o.closeIf(func(*openBatch) bool { return true })
		o.term = term
	}
	size := b.size()
	if b.cold {
		o.closeCold(maxColdBytes - size)
	}
	// A partition may take as much as it leaves free, so there is always room for another.
	limit := memory.OpenBatches.Bytes()
	fits := func() bool { return o.bytes+size <= limit-(o.node.Load()+size) }
	if !fits() {
		o.closeIf(func(old *openBatch) bool { return now.Sub(old.used).Abs() >= openCrowded })
	}
	if i, found := o.search(b.First); !found && fits() {
		b.used, o.all, o.bytes = now, slices.Insert(o.all, i, b), o.bytes+size
		o.node.Add(size)
	}
}

// closeCold closes cold batches, the least recently used first, until the others have at most so
// many bytes. The caller holds o.mu.
func (o *openBatches) closeCold(most int64) {
	for {
		var oldest *openBatch
		var bytes int64
		for _, b := range o.all {
			if !b.cold {
				continue
			}
			if bytes += b.size(); oldest == nil || b.used.Before(oldest.used) {
				oldest = b
			}
		}
		if oldest == nil || bytes <= most {
			return
		}
		o.closeIf(func(b *openBatch) bool { return b == oldest })
	}
}

// close closes one batch.
func (o *openBatches) close(b *openBatch) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closeIf(func(other *openBatch) bool { return other == b })
}

// closeIdle closes the batches that were not used for a time.
func (o *openBatches) closeIdle(now time.Time, idle time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closeIf(func(b *openBatch) bool { return now.Sub(b.used).Abs() >= idle })
}

// closeIf closes some batches. The caller holds o.mu.
func (o *openBatches) closeIf(closes func(*openBatch) bool) {
	o.all = slices.DeleteFunc(o.all, func(b *openBatch) bool {
		if !closes(b) {
			return false
		}
		o.bytes -= b.size()
		o.node.Add(-b.size())
		return true
	})
}

// cuts says whether the response leaves out the records of a batch that it has not acquired. Workers
// of a queue often ask for only a few records at a time.
func (a *acquisition) cuts() bool {
	return a.index.Rules().Fair || share.Detached(a.args.Member) || a.args.RecordLimit && a.engine.IsQueue()
}

// reopen adds the open batch with an offset to the pieces of an acquisition. It returns false if there
// is none, or no memory for it. The caller holds Engine.mu.
func (a *acquisition) reopen(offset log.Offset) bool {
	if !a.cuts() || a.args.MinBytes > 1 || a.pieces.bytes >= a.args.MaxBytes+maxExcessBytes {
		return false
	}
	b := a.engine.open.find(a.term, offset, a.engine.Now())
	if b == nil || !a.args.Memory.Grow(int64(len(b.stored))) {
		return false
	}
	return a.keep(scanned{data: b.stored, ends: []int{len(b.stored)}, batches: []share.Batch{b.Batch}, open: b})
}

// Batches are worth cutting from cutFrom bytes on. So are smaller ones that hide cutRecords records
// behind compression.
const (
	cutFrom    = 8 << 10
	cutRecords = 32
)

// cut returns batch i of a piece with only its acquired records, if they are at most half (in a
// fair group, less than a quarter), or if the batch is open anyway.
// acquired begins with the first range in that batch.
func (a *acquisition) cut(piece *scanned, i int, acquired []share.Acquisition) []byte {
	stored, b := batch.Batch(piece.batch(i)), piece.batches[i]
	var ranges [][2]log.Offset
	var n log.Offset
	for ; len(acquired) > 0 && acquired[0].First <= b.Last; acquired = acquired[1:] {
		first, last := max(acquired[0].First, b.First), min(acquired[0].Last, b.Last)
		ranges, n = append(ranges, [2]log.Offset{first, last}), n+last-first+1
	}
	h := stored.Header()
	small := len(stored) < cutFrom && (h.Codec() == batch.CodecNone || h.Count < cutRecords)
	all := b.Last - b.First + 1
	if piece.open == nil && (small || 2*n > all || a.index.Rules().Fair && 4*n >= all) {
		return stored
	}
	inflated, err := a.inflate(piece, i, int64(n))
	if err != nil {
		return stored // it is too large for this node, or damaged, which the client reports
	}
	if picked := inflated.Pick(ranges...); len(picked) < len(stored) {
		return picked
	}
	return stored
}

// inflate returns batch i of a piece, of which the response has n records. It keeps the batch open if a
// later fetch may need it.
func (a *acquisition) inflate(piece *scanned, i int, n int64) (*batch.Inflated, error) {
	e, open := a.engine, piece.open
	if open == nil {
		stored, b := batch.Batch(piece.batch(i)), piece.batches[i]
		cold := !a.fetch.Revisits(b)
		if cold && a.pieces.bytes > maxColdBytes { // its other batches would take this one's place
			return stored.Inflate(memory.InflatedBatch.Bytes(), func(*batch.Record) {})
		}
		var err error
		if open, err = openStored(stored, b); err != nil {
			return nil, err
		}
		open.cold = cold
		e.open.add(a.term, open, e.Now())
	}
	if open.sent.Add(n) >= int64(len(open.Records)) {
		e.open.close(open)
	}
	return open.inflated, nil
}
