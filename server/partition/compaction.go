package partition

import (
	"errors"
	"fmt"

	"balsa/internal/wire"
	"balsa/log"
)

// compactionEntry is the payload of batch.KindCompaction: a leader's decision on how far to compact
// the log. Each replica compacts its own log when it has time, but exactly that far, so that all
// replicas show the same records (docs/internals/adr/0008-compaction.md).
type compactionEntry struct {
	// To is the offset at which compaction ends. All records below it are committed and outside
	// open transactions.
	To log.Offset
	// DropTo is the offset below which tombstones and transaction markers may be dropped. It is 0
	// unless every replica has compacted its log up to the To of the previous decision, and it is
	// at most that offset.
	DropTo log.Offset
	// After is the To of the previous decision that the leader knew.
	After log.Offset
	// Time is the leader's clock, in ms since 1970.
	Time int64
}

const compactionVersion = 1

// Fields implements wire.Message.
func (e *compactionEntry) Fields(f *wire.Fields) {
	f.Version(compactionVersion)
	wire.Int(f, &e.To)
	wire.Int(f, &e.DropTo)
	wire.Int(f, &e.After)
	wire.Int(f, &e.Time)
	if e.To < 0 || e.DropTo < 0 || e.After < 0 {
		f.Fail(errors.New("negative offset"))
	}
}

func (e compactionEntry) encode() []byte { return wire.Append(nil, &e) }

var errCompaction = errors.New("malformed compaction entry")

func decodeCompaction(b []byte) (compactionEntry, error) {
	var e compactionEntry
	if err := wire.Decode(b, &e); err != nil {
		return compactionEntry{}, fmt.Errorf("%w: %w", errCompaction, err)
	}
	return e, nil
}

// compaction summarises the decisions so far. It is part of the machine's state.
type compaction struct {
	to     log.Offset // To of the latest decision
	dropTo log.Offset // DropTo of the latest decision
	// index is the Raft index of the latest decision. A replica that took this state from a leader
	// must not compact before its log reaches index: until then it does not know all aborted
	// transactions.
	index log.Index
	// All tombstones below offset ripe existed at time ripeSince, so they may be dropped
	// delete.retention.ms later. Only one such pair is kept. Therefore a tombstone may stay up to
	// twice that long.
	ripe      log.Offset
	ripeSince int64 // ms since 1970
}

// apply applies a committed decision. A decision that was made without knowledge of the latest one
// must not drop anything.
func (c *compaction) apply(e compactionEntry, i log.Index) {
	if e.To <= c.to {
		return
	}
	if e.After != c.to {
		e.DropTo = 0
	}
	c.to, c.dropTo, c.index = e.To, e.DropTo, i
	if c.ripe == 0 || c.dropTo >= c.ripe {
		c.ripe, c.ripeSince = e.To, e.Time
	}
}

// Compacted implements raft.StateMachine. Before the first decision no record can be missing.
func (m *machine) Compacted() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.compaction.to > 0
}

// Fields implements wire.Message.
func (c *compaction) Fields(f *wire.Fields) {
	index := int64(c.index) // it is stored with a sign
	wire.Int(f, &c.to)
	wire.Int(f, &c.dropTo)
	if wire.Int(f, &index); f.Reading() {
		c.index = log.Index(index)
	}
	wire.Int(f, &c.ripe)
	wire.Int(f, &c.ripeSince)
}
