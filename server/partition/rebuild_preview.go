package partition

import (
	"context"
	"errors"
	"math"
	"sync/atomic"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/partition/catalog"
	"balsa/server/queue/delivery"
)

// Preview is the first of the two passes of a restore. It applies the entries of a partition in a
// backup, and stores none. So it knows the state at the end, and from it the entries that a Rebuild
// can leave out. It is a backup.Sink that wants the entries about the archive.
type Preview struct {
	machine *machine
	queue   bool
	// These describe the snapshot, see PreviewConfig. start is its log start offset.
	state             []byte
	covered           log.Index
	start, coveredEnd log.Offset
	bytes             int64
	segments          []catalog.Segment

	first, next log.Index // of the entries that were appended
	base, end   log.Offset
	entries     []raft.Entry // reused by Append
	runs        []run
	lastMarkers map[int64]log.Offset // by producer, in a queue
	limit       reclaimEntry         // the last one; zero if a gap may hide a later one
	// freed are the records that were finished when the limit fell to 0. A leader does that while a
	// coordinator does not answer, as when the cluster fails. It brings no freed record back.
	freed []log.OffsetRange
	// replaced is set if applied entries were truncated. A machine cannot take them back, so the Rebuild
	// then begins with the snapshot's state, and leaves nothing out.
	replaced bool
}

// PreviewConfig describes the snapshot with which a Preview begins.
type PreviewConfig struct {
	State   []byte // without a catalog
	Catalog *catalog.Catalog
	Index   log.Index  // the last entry that State covers
	Next    log.Offset // the offset after that entry
	Bytes   int64      // of the entries between Catalog and Index
	// Queue says that the topic is a queue. Its Preview needs the entries up to Index too.
	Queue bool
}

// NewPreview returns a Preview. It holds only memory.
func NewPreview(ctx context.Context, c PreviewConfig) (*Preview, error) {
	plog, _, err := log.Open("preview", log.Options{FS: vfs.NewMem()}) // for the aborted transactions
	if err != nil {
		return nil, err
	}
	v := &Preview{
		machine: detachedMachine(ctx, plog), queue: c.Queue, lastMarkers: map[int64]log.Offset{},
		state: c.State, covered: c.Index, coveredEnd: c.Next, bytes: c.Bytes, segments: c.Catalog.Segments,
	}
	archived := *c.Catalog
	archived.LocalStart = 0 // so that a later entry can take back any segment
	err = errors.Join(plog.Reset(c.Index+1, c.Next, 0, nil), v.machine.Restore(catalog.Join(&archived, c.State)))
	v.start, v.limit = v.Start(), v.machine.reclaim.reclaimEntry
	return v, err
}

// detachedMachine returns the machine of a log that belongs to no Raft group.
func detachedMachine(ctx context.Context, plog *log.Log) *machine {
	p := &Partition{plog: plog, changes: new(atomic.Uint64), now: time.Now}
	p.machine, p.delivery = newMachine(p), delivery.New(ctx, delivery.Config{Log: deliveryLog{p}, Now: p.now})
	return p.machine
}

// Begin implements backup.Sink.
func (v *Preview) Begin(first log.Index, base log.Offset, _ log.Epoch) error {
	v.first, v.next, v.base, v.end, v.runs = first, first, base, base, nil
	return nil
}

// Append implements backup.Sink.
func (v *Preview) Append(batches []batch.Batch) error {
	for _, b := range batches {
		h := b.Header()
		index := v.next
		v.next, v.end = v.next+log.Index(h.Entries()), h.NextOffset()
		covered := v.next <= v.covered+1
		if v.queue || !covered {
			v.count(&h)
		}
		if v.queue && h.IsControl() && !h.IsInternal() {
			v.lastMarkers[h.ProducerID] = h.BaseOffset
		}
		if covered || v.replaced {
			continue
		}
		if v.entries = append(v.entries, entryOf(index, &h, b)); h.Kind == batch.KindReclaim {
			v.apply()
			v.followLimit()
		} else if h.Kind == batch.KindGap {
			v.limit, v.freed = reclaimEntry{}, nil
		}
	}
	v.apply()
	return nil
}

// apply passes the waiting entries to the machine.
func (v *Preview) apply() {
	v.machine.Apply(v.entries)
	clear(v.entries)
	v.entries = v.entries[:0]
}

// followLimit takes the limit that the machine has just applied.
func (v *Preview) followLimit() {
	old := v.limit
	if v.limit = v.machine.reclaim.reclaimEntry; v.limit.To == 0 && old.To > 0 {
		v.freed = v.machine.p.delivery.Finished(0, old.To, old.Dormant)
	}
}

// Truncate implements backup.Sink.
func (v *Preview) Truncate(from log.Index) error {
	for len(v.runs) > 0 && v.runs[len(v.runs)-1].last >= from {
		v.runs = v.runs[:len(v.runs)-1]
	}
	v.next, v.replaced = from, true
	return nil
}

// Start returns the offset below which the restored log needs no records, because they are deleted.
func (v *Preview) Start() log.Offset {
	if v.replaced {
		return 0
	}
	return v.machine.p.logStartOffset()
}

// Evicted returns the segments from Start on whose records need no disk: those of the snapshot,
// and later ones that the replicas had evicted. It returns nil if there are no later ones.
func (v *Preview) Evicted() *catalog.Catalog {
	c := v.machine.p.archived()
	if n := len(v.segments); v.replaced || c.LocalStart <= v.Start() || n > 0 && c.LocalStart <= v.segments[n-1].Next {
		return nil
	}
	return c.Part(v.Start(), c.LocalStart)
}

// result returns the state without a catalog, and the last entry that it covers.
func (v *Preview) result() (state []byte, covered log.Index) {
	if v.replaced {
		return v.state, v.covered
	}
	archived := v.machine.p.catalog.Swap(nil)
	defer v.machine.p.catalog.Store(archived)
	return v.machine.Snapshot(), v.next - 1
}

// reclaims says whether the replicas of a queue were allowed to free anything behind the log start.
func (v *Preview) reclaims() bool { return v.queue && !v.replaced && v.machine.reclaim.index > 0 }

// finished returns the records that the replicas were allowed to free, as log.ReclaimArgs.Finished.
func (v *Preview) finished(from, to log.Offset) (ranges []log.OffsetRange) {
	if !v.reclaims() {
		return nil
	}
	allowed := v.freed
	if v.limit.To > 0 {
		allowed = []log.OffsetRange{{First: 0, Last: v.limit.To - 1}}
	}
	for _, r := range allowed {
		if first, next := max(from, r.First), min(to, r.Last+1); first < next {
			ranges = append(ranges, v.machine.p.delivery.Finished(first, next, v.limit.Dormant)...)
		}
	}
	return ranges
}

// sieve returns nil if no entry behind the log start can be left out.
func (v *Preview) sieve() *log.Sieve {
	if !v.reclaims() {
		return nil
	}
	m := v.machine
	return log.NewSieve(log.ReclaimArgs{
		Finished: v.finished, ObsoleteTo: m.reclaim.Restated, Active: m.activeProducers,
		Obsolete: func(_ log.Index, kind batch.Kind, payload []byte) bool { // as in reclaimArgs
			return kind == batch.KindReclaim || kind == batch.KindShare && delivery.IsChange(payload) ||
				kind == batch.KindSkippedTick && m.hasLaterTick(payload)
		},
	}, v.end, v.lastMarkers)
}

// run describes consecutive entries.
type run struct {
	base, next log.Offset
	last       log.Index // 0 if the entries were not read: data then includes the internal ones
	records    int64
	// data is the size of the batches with records, and internal that of the others.
	data, internal int64
}

// runBytes is the size from which a run takes no further entry. It is the precision of Space.
const runBytes = 256 << 10

// count adds the last entry to the runs.
func (v *Preview) count(h *batch.Header) {
	if n := len(v.runs); n == 0 || v.runs[n-1].data+v.runs[n-1].internal >= runBytes {
		v.runs = append(v.runs, run{base: h.BaseOffset})
	}
	r := &v.runs[len(v.runs)-1]
	if r.next, r.last = h.NextOffset(), v.next-1; h.IsInternal() {
		r.internal += int64(h.Length)
	} else {
		r.data, r.records = r.data+int64(h.Length), r.records+int64(h.Count)
	}
}

// allRuns returns the runs of the whole log. The sizes of the segments and of the snapshot stand for
// the entries that were not counted.
func (v *Preview) allRuns() (runs []run) {
	unread := func(base, next log.Offset, bytes int64) {
		runs = append(runs, run{base: base, next: next, records: int64(next - base), data: bytes})
	}
	var end log.Offset
	for _, s := range v.segments {
		if end = s.Next; !v.queue || s.Next <= v.base {
			unread(s.Base, s.Next, s.Bytes)
		}
	}
	if !v.queue || v.first > v.covered {
		unread(min(max(end, v.start), v.coveredEnd), v.coveredEnd, v.bytes)
	}
	return append(runs, v.runs...)
}

// A log needs logOverhead bytes for its folder and its small files. Its indexes take about one of
// indexParts parts of its records.
const (
	logOverhead = 32 << 10
	indexParts  = 100
)

// Space returns the bytes of disk that the restored log takes if an archive has the records before
// an offset. least is never too high. about is an estimate, which assumes that neighbouring records
// have the same size.
func (v *Preview) Space(archivedTo log.Offset) (least, about int64) {
	from, finished := max(v.Start(), archivedTo), v.finished(0, math.MaxInt64)
	for _, r := range v.allRuns() {
		if from > 0 && r.next <= from {
			continue
		}
		base := max(r.base, from)
		live := int64(r.next - base)
		for len(finished) > 0 && finished[0].Last < base {
			finished = finished[1:]
		}
		for i := 0; i < len(finished) && finished[i].First < r.next; i++ {
			live -= int64(min(finished[i].Last+1, r.next) - max(finished[i].First, base))
		}
		if live == int64(r.next-r.base) && (r.last > 0 || !v.reclaims()) {
			least += r.data
		}
		if r.records > 0 {
			about += int64(float64(r.data) * float64(min(live, r.records)) / float64(r.records))
		}
		if !v.reclaims() || r.last > v.machine.reclaim.Restated {
			about += r.internal
		}
	}
	state := int64(len(v.state))
	return least, about + about/indexParts + state + logOverhead
}
