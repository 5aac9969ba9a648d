package partition

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/schedule"
	"balsa/raft"
	"balsa/server/coordinator/verdict"
	"balsa/server/metadata"
	"balsa/server/partition/catalog"
	"balsa/server/queue/delivery"
)

// ErrRestoring means that a replica is not open because its records are being read from the backup.
var ErrRestoring = errors.New("the replica is being restored from the backup")

// awaitRestore returns nil unless the replica has to begin with records from the backup. A replica
// that has ever been open never does: it would forget the entries that it has acknowledged since.
func (m *Manager) awaitRestore(r *localReplica, t *metadata.Topic) error {
	order, ok := t.RestoreOrder()
	if !ok || r.id.Partition >= order.Partitions || m.joins(t.Partitions[r.id.Partition]) {
		return nil
	}
	if exists, err := m.FS.Exists(r.dir); exists || err != nil {
		return err
	}
	if slices.Contains(m.Host.Known(), r.id) {
		return nil
	}
	if m.Restore == nil {
		return errNoArchive
	}
	r.seeded = true
	return m.Restore(t, r.id.Partition, r.dir)
}

// Rebuild is the log of a partition while it is restored from a backup. It is a backup.Sink.
type Rebuild struct {
	plog   *log.Log
	epochs []log.Epoch // reused by write
	gapEnd log.Offset  // the end of the last gap that has offsets

	// Set by Follow.
	preview *Preview
	from    log.Offset // the entries before it are left out
	sieve   *log.Sieve // nil: all later entries stay

	// The position after the last entry that Append has taken.
	next  log.Index
	end   log.Offset
	epoch log.Epoch
	begun bool // plog has its first position
}

// NewRebuild creates an empty log in dir.
func NewRebuild(dir string, options log.Options, topic metadata.TopicConfig) (*Rebuild, error) {
	options.Config = logConfig(topic, maxQueueSegmentBytes)
	options.Config.FlushEveryAppend = false
	options.Config.PreallocateBytes = 1 // zeros help only an fsync, and many logs would fill a disk with them
	plog, _, err := log.Open(dir, options)
	return &Rebuild{plog: plog}, err
}

// Follow makes the log leave out the entries that the old replicas were allowed to drop. v has seen
// the entries that the log is about to get. An archive has the records before archivedTo. Call it
// before each Begin.
func (r *Rebuild) Follow(v *Preview, archivedTo log.Offset) {
	r.preview, r.from, r.sieve = v, max(v.Start(), archivedTo), v.sieve()
	if v.replaced { // the state is the snapshot's, so it needs the internal entries at archivedTo
		r.from = 0
	}
}

// Begin implements backup.Sink.
func (r *Rebuild) Begin(first log.Index, base log.Offset, epoch log.Epoch) error {
	r.next, r.end, r.epoch, r.begun = first, base, epoch, false
	return nil
}

// begin empties the log, unless that was done since Begin. Its first entry will be the next one.
func (r *Rebuild) begin() error {
	if r.begun {
		return nil
	}
	r.begun = true
	return r.plog.Reset(r.next, r.end, r.epoch, nil)
}

// Append implements backup.Sink.
func (r *Rebuild) Append(batches []batch.Batch) (err error) {
	kept := make([]batch.Batch, 0, len(batches))
	for _, b := range batches {
		h := b.Header()
		if r.from == 0 || h.NextOffset() > r.from {
			if err = r.begin(); err != nil {
				return err
			}
			if r.sieve == nil {
				kept = append(kept, b)
			} else if kept, err = r.sieve.Add(kept, b, r.next); err != nil {
				return fmt.Errorf("entry %d of %s: %w", r.next, r.plog.Dir(), err)
			}
		}
		r.next, r.end, r.epoch = r.next+log.Index(h.Entries()), h.NextOffset(), h.Epoch
	}
	return r.write(kept)
}

// write appends batches to the log.
func (r *Rebuild) write(batches []batch.Batch) error {
	r.epochs = r.epochs[:0]
	for _, b := range batches {
		h := b.Header()
		if r.epochs = append(r.epochs, h.Epoch); h.Kind == batch.KindGap && h.NextOffset() > h.BaseOffset {
			r.gapEnd = h.NextOffset()
		}
	}
	return r.plog.Append(batches, r.epochs, log.FlushAsConfigured)
}

// errBackupChanged means that the two passes of a restore have read different entries.
var errBackupChanged = errors.New("the backup has changed while it was read: run the restore again")

// Truncate implements backup.Sink.
func (r *Rebuild) Truncate(from log.Index) error {
	if r.preview != nil && !r.preview.replaced {
		return errBackupChanged
	}
	r.next = from
	return r.plog.TruncateSuffix(from)
}

// Size returns the bytes of the entries in the log.
func (r *Rebuild) Size() int64 { return r.plog.Size() }

// flush writes the rest of the entries. It returns the state to begin with, and its last entry.
func (r *Rebuild) flush(o *Origin) (state []byte, covered log.Index, err error) {
	if err = r.begin(); err == nil && r.sieve != nil {
		err = r.write(r.sieve.Flush(nil))
	}
	switch v := r.preview; {
	case err != nil || v == nil:
		return o.State, o.Index, err
	case v.next != r.next || v.end != r.end:
		return nil, 0, errBackupChanged
	}
	state, covered = r.preview.result()
	return state, covered, nil
}

// Close closes the log.
func (r *Rebuild) Close() error { return r.plog.Close() }

// Origin is the state from which a Rebuild begins. After Follow, the Preview replaces State and Index.
type Origin struct {
	State   []byte    // of the snapshot, without a catalog
	Index   log.Index // the last entry that State covers
	Catalog *catalog.Catalog
	Judge   verdict.Judge
	Time    int64 // of the markers that end transactions, in ms since 1970
	Voters  []raft.NodeID
	// The share group OldName is called NewName in the restored log. The group of a queue has the
	// queue's name, so its state follows a topic that is restored under another name.
	OldName, NewName string
}

// Finish applies the entries, ends the transactions that no coordinator will end, and makes the log
// that of a new Raft group. The result depends only on the entries and on o.
func (r *Rebuild) Finish(ctx context.Context, o *Origin) error {
	state, covered, err := r.flush(o)
	if err != nil {
		return err
	}
	m := detachedMachine(ctx, r.plog)
	p := m.p
	if err := m.Restore(catalog.Join(o.Catalog, state)); err != nil {
		return err
	}
	if err := r.apply(ctx, m, r.plog.FirstIndex(), covered); err != nil {
		return err
	}
	applied := r.plog.LastIndex()
	if !m.mirror.Phase.HasSourceProducers() { // the source or the promotion ends those of a mirror
		if err := r.endTransactions(m.producers, o); err != nil {
			return err
		}
	}
	if err := r.renameGroup(p.delivery, o); err != nil {
		return err
	}
	if err := r.apply(ctx, m, applied+1, covered); err != nil {
		return err
	}
	m.Apply(nil) // ends Reindex
	if r.gapEnd > m.reclaim.reached && m.compaction.to == 0 {
		// A backup that was behind has copied the gaps of a queue, and ends before the entry that allowed them.
		m.reclaim.reached, m.reclaim.index = r.gapEnd, max(m.reclaim.index, 1)
	}
	// A producer that lives on has sequence numbers, or even an epoch, that the backup lacks. A
	// schedule goes on after the last tick that the backup has.
	maps.DeleteFunc(m.producers.producers, func(id int64, p *producer) bool { return !p.open() && !schedule.IsProducer(id) })
	first := r.plog.FirstOffset()
	if len(o.Catalog.Segments) > 0 {
		first = o.Catalog.Segments[0].Base
	}
	if first > p.logStartOffset() { // the store has lost the segments before
		p.setLogStart(first)
		p.delivery.AdvanceStart(first)
	}
	return raft.Seed(r.plog, o.Voters, m.Snapshot())
}

// rebuildBytes is how much of the log apply reads at once.
const rebuildBytes = 1 << 20

// apply passes the entries from an index on to the machine, whose state has those up to covered.
func (r *Rebuild) apply(ctx context.Context, m *machine, next, covered log.Index) error {
	var buffer []byte
	var entries []raft.Entry
	for next <= r.plog.LastIndex() && ctx.Err() == nil {
		last, take := r.plog.LastIndex(), m.Apply
		if next <= covered {
			last, take = min(last, covered), m.Reindex
		}
		slice, _, err := r.plog.ReadEntries(next, last, rebuildBytes)
		if err == nil {
			buffer, err = slice.AppendVerified(buffer[:0])
			slice.Release()
		}
		if err != nil {
			return err
		}
		entries = entries[:0]
		for rest := buffer; len(rest) > 0; {
			h, err := batch.ParseHeader(rest)
			if err != nil {
				return fmt.Errorf("%w: entry %d of %s: %w", log.ErrCorrupt, next, r.plog.Dir(), err)
			}
			e := entryOf(next, &h, rest[:h.Length])
			entries, rest, next = append(entries, e), rest[h.Length:], next+log.Index(h.Entries())
		}
		take(entries)
	}
	return ctx.Err()
}

// entryOf returns a stored batch as the machine takes it.
func entryOf(index log.Index, h *batch.Header, b batch.Batch) raft.Entry {
	e := raft.Entry{Index: index, Epoch: h.Epoch, Kind: h.Kind, Header: *h, Payload: b}
	if h.IsInternal() {
		e.Payload = b.InternalPayload()
	}
	return e
}

// endTransactions appends a marker for each open transaction that is not pending.
func (r *Rebuild) endTransactions(t *producerTable, o *Origin) error {
	var markers []batch.Batch
	for _, open := range t.open {
		p := t.producers[open.producer]
		if outcome := o.Judge(open.producer, p.epoch); outcome != verdict.Pending {
			end := batch.EndTransaction{
				ProducerID: open.producer, ProducerEpoch: p.epoch, CoordinatorEpoch: max(p.coordinatorEpoch, 0), Commit: outcome == verdict.Commit,
			}
			b := end.Build(o.Time)
			b.Stamp(0, r.plog.LastEpoch())
			markers = append(markers, b)
		}
	}
	return r.write(markers)
}

// renameGroup appends the entries that rename a share group.
func (r *Rebuild) renameGroup(groups *delivery.Engine, o *Origin) error {
	var entries []batch.Batch
	for _, payload := range groups.RenameEntries(o.OldName, o.NewName) {
		b := batch.Internal(batch.KindShare, payload)
		b.Stamp(0, r.plog.LastEpoch())
		entries = append(entries, b)
	}
	return r.write(entries)
}
