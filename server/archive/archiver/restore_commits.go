package archiver

import (
	"fmt"
	"sync"
	"time"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/mirroring"
	"balsa/server/archive/backup"
	"balsa/server/coordinator/verdict"
	"balsa/server/partition"
)

// A coordinator writes the markers of a transaction one partition at a time, and remembers only its
// last transaction. So a backup can have a commit marker in one partition and none in another, while
// the coordinator's backup knows nothing of that transaction. The marker then proves the commit.

// commitWindow is how long before the restored point commits are collected. It bounds their memory.
// A partition whose backup ends earlier than that counts as a loss.
const commitWindow = 10 * time.Minute

// transaction names one transaction of version 2 (KIP-890), in which each has its own epoch.
type transaction struct {
	producerID int64
	epoch      int16
}

// commits are the transactions that have a commit marker in some partition of a backup.
type commits struct {
	since int64 // older markers are left out, in ms since 1970

	mu   sync.Mutex           // guards seen
	seen map[transaction]bool // false: an aborted transaction has the same epoch
}

func newCommits(point int64) *commits {
	return &commits{since: point - commitWindow.Milliseconds(), seen: map[transaction]bool{}}
}

// before returns a judge that commits the transactions with a marker, and asks next about the others.
// Call it after the replay.
func (c *commits) before(next verdict.Judge) verdict.Judge {
	return func(producerID int64, epoch int16) verdict.Outcome {
		if c.seen[transaction{producerID, epoch}] {
			return verdict.Commit
		}
		return next(producerID, epoch)
	}
}

// finder returns the sink that collects the commits of a partition. It ignores the entries of the
// snapshot, because only the nodes with a replica read those, and all nodes must decide alike.
func (c *commits) finder(g *backup.Group) *commitFinder {
	return &commitFinder{
		commits: c, from: g.Snapshot.Next, open: map[int64]int16{}, copied: partition.HasSourceProducers(g.State),
	}
}

// commitFinder is a backup.Sink.
type commitFinder struct {
	*commits
	from log.Offset
	open map[int64]int16 // the epochs of the open transactions, by producer
	// copied is set while the batches are those of a mirror's source. Its producer ids name other
	// transactions than the same ids of this cluster.
	copied bool
}

// Begin implements backup.Sink.
func (*commitFinder) Begin(log.Index, log.Offset, log.Epoch) error { return nil }

// Truncate implements backup.Sink. A commit stays true even if the log has lost its marker.
func (f *commitFinder) Truncate(log.Index) error {
	clear(f.open)
	return nil
}

// Append implements backup.Sink.
func (f *commitFinder) Append(batches []batch.Batch) error {
	for _, b := range batches {
		switch h := b.Header(); {
		case h.Kind == batch.KindGap: // it may hide a marker
			clear(f.open)
		case h.BaseOffset < f.from:
		case h.Kind == batch.KindMirror:
			var entry mirroring.Entry
			if err := wire.Decode(b.InternalPayload(), &entry); err != nil {
				return fmt.Errorf("mirror entry at offset %d: %w", h.BaseOffset, err)
			}
			f.copied = entry.Step != mirroring.StepFinish
		case f.copied || h.IsInternal() || !h.IsTransactional():
		case h.IsControl():
			if err := f.end(&h, b); err != nil {
				return fmt.Errorf("marker at offset %d: %w", h.BaseOffset, err)
			}
		case h.Count > 0: // compaction may leave an empty batch and remove its marker
			f.open[h.ProducerID] = h.ProducerEpoch
		}
	}
	return nil
}

// end notes a commit if its marker has raised the epoch. Before version 2 the epoch stays, so the
// marker does not tell which of the producer's transactions it ends. A producer may change to
// version 2 within an epoch. So after an abort that has kept the epoch, the coordinator decides.
func (f *commitFinder) end(h *batch.Header, b batch.Batch) error {
	marker, ok, err := batch.ParseEndTransaction(b)
	if !ok {
		return err
	}
	epoch, open := f.open[h.ProducerID]
	delete(f.open, h.ProducerID)
	if !open || h.MaxTimestamp < f.since {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	t := transaction{h.ProducerID, epoch}
	if !marker.Commit && marker.ProducerEpoch == epoch {
		f.seen[t] = false
	} else if _, known := f.seen[t]; !known && marker.Commit && marker.ProducerEpoch == epoch+1 {
		f.seen[t] = true
	}
	return nil
}
