package partition

import (
	"context"
	"fmt"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/metadata"
)

// compactionState returns the summary of the decisions so far.
func (p *Partition) compactionState() compaction {
	p.machine.mu.Lock()
	defer p.machine.mu.Unlock()
	return p.machine.compaction
}

// minShareUpdates is the number of bytes of entries about a share group that are worth a snapshot of
// its state, so that compaction can remove them.
const minShareUpdates = 64 << 10

// cleanedBy asks a node up to which offset its replica of a partition is compacted.
type cleanedBy func(ctx context.Context, node raft.NodeID, id raft.GroupID) (log.Offset, error)

// decideCompaction proposes how far to compact, if this replica leads a topic with
// cleanup.policy=compact and enough of the log is dirty. It waits until this replica has carried
// out the previous decision. It also proposes snapshots of share groups.
func (p *Partition) decideCompaction(ctx context.Context, now time.Time, ask cleanedBy) error {
	c, current := p.currentConfig()
	g, l, err := p.leader(-1)
	if !current || !c.CleanupCompact || err != nil || !p.decisionSettled() {
		return nil //nolint:nilerr // only the leader decides
	}
	p.delivery.ProposeSnapshots(minShareUpdates)
	state := p.compactionState()
	// The time of a decision also dates the tombstones, so a wrong one must not be stored.
	if p.plog.CleanedTo() < state.to || !p.mayDelete.Holds(now) {
		return nil
	}
	dirty, err := p.plog.Dirty(p.compactionLimit(g), milliseconds(c.MinCompactionLagMs), now)
	if err != nil {
		return fmt.Errorf("decide on compaction: %w", err)
	}
	if dirty.To <= state.to || !worthwhile(c, &dirty, now) {
		return nil
	}
	e := compactionEntry{To: dirty.To, After: state.to, Time: now.UnixMilli()}
	// A tombstone must go on hiding older values in the archive, which compaction does not reach.
	allLocal := p.localStart() == p.logStartOffset()
	if allLocal && state.ripe > 0 && now.UnixMilli()-state.ripeSince >= c.DeleteRetentionMs && allCleaned(ctx, g, p.ID, state.to, ask) {
		e.DropTo = state.ripe
	}
	p.deciding = g.ProposeIn(l.Epoch, batch.KindCompaction, e.encode())
	return nil
}

// compactionLimit returns the offset up to which the log may be compacted. It excludes the entries
// that the backup keeps for its next round. That round would lack the values that were overwritten
// after its cut. And the backup would need a new snapshot, because a tombstone may have gone.
func (p *Partition) compactionLimit(g *raft.Group) log.Offset {
	limit := min(p.highWatermark(), p.rawLastStable())
	if last, ok := p.lastCopied(); ok { // a follower that gets it later must see the source's checksum
		limit = min(limit, last)
	}
	if from, ok := g.Kept(); ok {
		if kept, err := p.plog.OffsetOf(from); err == nil { // else the entries are gone already
			limit = min(limit, kept)
		}
	}
	return limit
}

// decisionSettled says whether no decision is in flight. The next decision has to know the previous
// one.
func (p *Partition) decisionSettled() bool {
	if p.deciding != nil && !p.deciding.Settled() {
		return false
	}
	p.deciding = nil
	return true
}

// worthwhile says whether the dirty part of the log is large enough, or old enough, to compact.
func worthwhile(c *metadata.TopicConfig, d *log.Dirty, now time.Time) bool {
	if d.Ratio() > c.MinCleanableDirtyRatio {
		return true
	}
	return d.Oldest != batch.NoTimestamp && now.UnixMilli()-d.Oldest > c.MaxCompactionLagMs
}

// allCleaned says whether every replica has compacted its log up to an offset. Then no replica, and
// no later copy of one, has older records below that offset which a tombstone or a transaction
// marker must still hide.
func allCleaned(ctx context.Context, g *raft.Group, id raft.GroupID, to log.Offset, ask cleanedBy) bool {
	members := g.Members()
	for _, m := range members {
		cleaned, err := ask(ctx, m.Node, id)
		if err != nil || cleaned < to {
			return false
		}
	}
	return len(members) > 0
}

// activeProducers returns the producers that may still append. Compaction keeps the batches from
// which their state can be restored.
func (m *machine) activeProducers() map[int64]log.ActiveProducer {
	m.mu.Lock()
	defer m.mu.Unlock()
	active := make(map[int64]log.ActiveProducer, len(m.producers.producers))
	for id, p := range m.producers.producers {
		a := log.ActiveProducer{LastBatch: noOffset, Epoch: p.epoch}
		if n := len(p.batches); n > 0 {
			a.LastBatch = p.batches[n-1].base
			a.Window = int64(a.LastBatch - p.batches[0].base)
		}
		active[id] = a
	}
	return active
}
