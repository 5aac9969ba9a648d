package partition

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"balsa/internal/archive/catalog"
	"balsa/internal/archive/verdict"
	"balsa/internal/rules/schedule"
	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/delivery"
)

// ErrRestoring means that a replica is not open because its records are being read from the backup.
var ErrRestoring = errors.New("the replica is being restored from the backup")

// awaitRestore returns nil unless the replica has to begin with records from the backup. A replica
// that has ever been open never does: it would forget the entries that it has acknowledged since.
func (m *Manager) awaitRestore(r *localReplica, t *cluster.Topic) error {
	order, ok := t.RestoreOrder()
	if !ok || r.id.Partition >= order.Partitions || m.joins(t.Partitions[r.id.Partition]) {
		return nil
	}
	if exists, err := m.FS.Exists(r.dir); exists || err != nil {
		return err
	}
	if known, err := m.Host.Known(); slices.Contains(known, r.id) || err != nil {
		return err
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
	epochs []log.Epoch // reused by Append
	gapEnd log.Offset  // the end of the last gap that has offsets
}

// NewRebuild creates an empty log in dir.
func NewRebuild(dir string, options log.Options, topic cluster.TopicConfig) (*Rebuild, error) {
	options.Config = logConfig(topic, maxQueueSegmentBytes)
	options.Config.FlushEveryAppend = false
	plog, _, err := log.Open(dir, options)
	return &Rebuild{plog: plog}, err
}

// Begin implements backup.Sink.
func (r *Rebuild) Begin(first log.Index, base log.Offset, epoch log.Epoch) error {
	return r.plog.Reset(first, base, epoch, nil)
}

// Append implements backup.Sink.
func (r *Rebuild) Append(batches []batch.Batch) error {
	r.epochs = r.epochs[:0]
	for _, b := range batches {
		h := b.Header()
		if r.epochs = append(r.epochs, h.Epoch); h.Kind == batch.KindGap && h.NextOffset() > h.BaseOffset {
			r.gapEnd = h.NextOffset()
		}
	}
	return r.plog.Append(batches, r.epochs, log.FlushAsConfigured)
}

// Truncate implements backup.Sink.
func (r *Rebuild) Truncate(from log.Index) error { return r.plog.TruncateSuffix(from) }

// Close closes the log.
func (r *Rebuild) Close() error { return r.plog.Close() }

// Origin is the state from which a Rebuild begins.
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
	p := &Partition{plog: r.plog, changes: new(atomic.Uint64)}
	p.machine, p.delivery = newMachine(p), delivery.New(ctx, delivery.Config{Log: deliveryLog{p}})
	m := p.machine
	if err := m.Restore(catalog.Join(o.Catalog, o.State)); err != nil {
		return err
	}
	if err := r.apply(ctx, m, r.plog.FirstIndex(), o.Index); err != nil {
		return err
	}
	applied := r.plog.LastIndex()
	if err := r.endTransactions(m.producers, o); err != nil {
		return err
	}
	if err := r.renameGroup(p.delivery, o); err != nil {
		return err
	}
	if err := r.apply(ctx, m, applied+1, o.Index); err != nil {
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
			buffer, err = slice.AppendTo(buffer[:0])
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
			e := raft.Entry{Index: next, Epoch: h.Epoch, Kind: h.Kind, Header: h, Payload: rest[:h.Length]}
			if h.IsInternal() {
				e.Payload = batch.Batch(e.Payload).InternalPayload()
			}
			entries, rest, next = append(entries, e), rest[h.Length:], next+log.Index(h.Entries())
		}
		take(entries)
	}
	return ctx.Err()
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
	return r.Append(markers)
}

// renameGroup appends the entries that rename a share group.
func (r *Rebuild) renameGroup(groups *delivery.Engine, o *Origin) error {
	var entries []batch.Batch
	for _, payload := range groups.RenameEntries(o.OldName, o.NewName) {
		b := batch.Internal(batch.KindShare, payload)
		b.Stamp(0, r.plog.LastEpoch())
		entries = append(entries, b)
	}
	return r.Append(entries)
}
