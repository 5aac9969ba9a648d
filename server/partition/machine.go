package partition

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"maps"
	"sync"

	"balsa/internal/invariant"
	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/partition/catalog"
	"balsa/server/queue/delivery"
)

// machine is the partition's raft.StateMachine. The log itself holds the records. The machine holds
// the state that follows from committed entries: high watermark, log start offset, last stable
// offset, producers, compaction and the archived segments. It passes entries about share groups to
// Partition.delivery.
type machine struct {
	p *Partition

	mu        sync.Mutex // guards the fields below: the leader's checks run beside Apply
	producers *producerTable
	// compaction says up to which offset the log is to be compacted.
	compaction compaction
	reclaim    reclaimState
	mirror     mirrorState
	// lastMark is the last entry of batch.KindBackup that this process has applied.
	lastMark log.Index
	// covered is non-nil only while a follower that took a leader's state receives the entries that
	// this state covers. It holds, by producer id, the first offset of each transaction whose
	// marker has not arrived yet. See Reindex.
	covered map[int64]log.Offset
	// inFlight holds, by producer id and in order, the batches and markers that this replica
	// proposed as leader and has not applied yet.
	inFlight map[int64][]*Append
	// lost holds, by producer id, the first batch of an unknown producer that has left inFlight
	// without being committed. See checkBehindLost.
	lost map[int64]lostBatch
}

func newMachine(p *Partition) *machine {
	return &machine{p: p, producers: newProducerTable(), inFlight: map[int64][]*Append{}, lost: map[int64]lostBatch{}}
}

// Apply applies committed entries and wakes the fetches that wait for them.
func (m *machine) Apply(entries []raft.Entry) {
	var bytes int64
	moved := false
	m.mu.Lock()
	m.covered = nil
	hw, stableBefore := m.p.highWatermark(), m.p.rawLastStable()
	noneOpen := stableBefore == hw // no transaction
	for _, e := range entries {
		switch e.Kind {
		case batch.KindData:
			invariant.Check(e.Header.BaseOffset >= hw, "entry %d starts at offset %d, below the high watermark %d",
				e.Index, e.Header.BaseOffset, hw)
			hw = e.Header.NextOffset()
			bytes += int64(e.Header.Length)
			m.applyBatch(e, hw)
			m.p.countPublished(&e.Header)
		case batch.KindGap:
			hw = max(hw, e.Header.NextOffset())
			m.reclaim.To = 0 // the gap may hide a lower limit; a later entry sets the present one
		case batch.KindLogStart:
			moved = m.moveLogStart(e.Payload, hw) || moved
		case batch.KindCompaction:
			m.compact(e)
		case batch.KindShare:
			m.p.delivery.Apply(e.Index, e.Payload)
		case batch.KindReclaim:
			m.applyReclaim(e)
		case batch.KindArchive:
			m.changeCatalog(e)
		case batch.KindSkippedTick:
			m.applySkippedTick(e)
		case batch.KindMirror:
			m.applyMirror(e, hw)
		case batch.KindBackup:
			m.changeCatalog(e)
			m.lastMark = e.Index
		}
	}
	stable := m.producers.stableBelow(hw)
	m.p.hw.Store(int64(hw))
	m.p.lso.Store(int64(stable))
	m.p.phase.Store(uint32(m.mirror.Phase))
	m.mu.Unlock()
	if bytes > 0 {
		m.p.evictApplied(entries[len(entries)-1].Index, bytes)
	}
	if moved {
		m.p.wakeAll()
		return
	}
	m.p.wakeForCommit(bytes, stable != stableBefore, noneOpen && stable == hw)
}

// applyBatch applies a committed batch of records or a transaction marker. hw is the high watermark
// after it.
func (m *machine) applyBatch(e raft.Entry, hw log.Offset) {
	if m.mirror.Phase.HasSourceProducers() {
		m.applyCopied(e, hw)
		return
	}
	m.removeCommitted(e.Header)
	if e.Header.IsControl() {
		m.applyMarker(e, hw)
	} else {
		m.producers.applyBatch(e.Header)
	}
}

// applyMarker applies a control batch. It returns false if that is no transaction marker.
func (m *machine) applyMarker(e raft.Entry, hw log.Offset) bool {
	marker, ok := parseMarker(e)
	if !ok {
		return false
	}
	first := m.producers.applyMarker(marker, e.Header.MaxTimestamp)
	if first != noOffset && !marker.Commit {
		m.p.plog.AppendAborted(log.AbortedTxn{
			ProducerID: marker.ProducerID, First: first, Last: e.Header.BaseOffset, LastStable: m.producers.stableBelow(hw),
		})
	}
	return true
}

// parseMarker returns the transaction marker in a control batch. ok is false for other control
// batches.
func parseMarker(e raft.Entry) (batch.EndTransaction, bool) {
	marker, ok, err := batch.ParseEndTransaction(e.Payload)
	invariant.Check(err == nil, "control batch at offset %d cannot be read: %v", e.Header.BaseOffset, err)
	return marker, ok
}

// stableBelow returns the last stable offset for a high watermark: the first offset of the oldest
// open transaction, or hw if none is open.
func (t *producerTable) stableBelow(hw log.Offset) log.Offset {
	if first := t.firstUnstable(); first != noOffset {
		return min(first, hw)
	}
	return hw
}

func (m *machine) moveLogStart(payload []byte, hw log.Offset) bool {
	invariant.Check(len(payload) == 8, "log start entry of %d bytes", len(payload))
	to := min(log.Offset(binary.BigEndian.Uint64(payload)), hw)
	if to <= m.p.logStartOffset() {
		return false
	}
	m.p.setLogStart(to)
	m.p.delivery.AdvanceStart(to)
	return true
}

// compact applies a leader's decision on how far to compact.
func (m *machine) compact(e raft.Entry) {
	decision, err := decodeCompaction(e.Payload)
	invariant.Check(err == nil, "compaction entry %d: %v", e.Index, err)
	m.compaction.apply(decision, e.Index)
	if m.p.decisionApplied != nil {
		m.p.decisionApplied()
	}
}

// machineVersion is the version of the encoded state. FORMAT.md has all versions.
const machineVersion = 7

// Snapshot encodes the state: the catalog if there is one, the version, and the parts in the order
// of StreamSnapshot.
func (m *machine) Snapshot() (b []byte) {
	for piece := range m.StreamSnapshot() {
		b = append(b, piece...)
	}
	return b
}

// StreamSnapshot implements raft.StateMachine. Only the share groups are encoded later.
func (m *machine) StreamSnapshot() iter.Seq[[]byte] {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := wire.Encoder{B: []byte{machineVersion}}
	e.Varint(int64(m.p.highWatermark()))
	e.Varint(int64(m.p.logStartOffset()))
	coveredFields(e.Fields(), &m.covered)
	m.compaction.Fields(e.Fields())
	m.reclaim.Fields(e.Fields())
	m.mirror.Fields(e.Fields())
	head, groups, producers := catalog.Join(m.p.archived(), e.B), m.p.delivery.Stream(), m.producers.appendTo(nil)
	return func(yield func([]byte) bool) {
		if !yield(head) {
			return
		}
		for piece := range groups {
			if !yield(piece) {
				return
			}
		}
		yield(producers)
	}
}

var errMachineState = errors.New("malformed partition state")

// machineState is a decoded snapshot without its catalog.
type machineState struct {
	hw, start   int64
	covered     map[int64]log.Offset
	compaction  compaction
	reclaim     reclaimState
	mirror      mirrorState
	shareGroups delivery.Snapshot
	producers   *producerTable
}

func decodeMachineState(state []byte) (s machineState, err error) {
	if len(state) == 0 {
		return machineState{producers: newProducerTable()}, nil
	}
	version := state[0]
	if version == 0 || version > machineVersion {
		return s, fmt.Errorf("%w: version %d, this release reads versions 1 to %d", errMachineState, version, machineVersion)
	}
	d := wire.Decoder{B: state[1:]}
	s.hw, s.start = d.Varint(), d.Varint()
	if version > 1 {
		coveredFields(d.Fields(), &s.covered)
	}
	if version > 2 {
		s.compaction.Fields(d.Fields())
	}
	if version > 5 {
		s.reclaim.Fields(d.Fields())
	}
	if version >= mirrorVersion {
		s.mirror.Fields(d.Fields())
	}
	if version > 3 {
		if s.shareGroups, err = delivery.DecodeSnapshot(&d, version > 4); err != nil {
			return s, fmt.Errorf("%w: %w", errMachineState, err)
		}
	}
	if d.Err != nil || s.start < 0 || s.hw < 0 {
		return s, fmt.Errorf("%w: high watermark %d, log start %d", errMachineState, s.hw, s.start)
	}
	s.producers, err = decodeProducers(d.B, version)
	return s, err
}

// Restore replaces the state by one that Snapshot encoded, here or on the leader.
func (m *machine) Restore(snapshot []byte) error {
	archived, state, err := catalog.Split(snapshot)
	if err != nil {
		return fmt.Errorf("%w: %w", errMachineState, err)
	}
	s, err := decodeMachineState(state)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.producers, m.covered, m.compaction, m.reclaim = s.producers, s.covered, s.compaction, s.reclaim
	m.mirror = s.mirror
	m.p.phase.Store(uint32(s.mirror.Phase))
	m.producers.restored = len(m.producers.producers)
	m.p.delivery.Restore(s.shareGroups)
	m.forgetInFlight()
	end := m.p.plog.NextOffset()
	hw := min(s.hw, int64(end)) // a leader's state may be ahead of this log: see Reindex
	maps.DeleteFunc(m.covered, func(_ int64, first log.Offset) bool { return first >= end })
	m.p.hw.Store(hw)
	m.p.lso.Store(int64(m.coveredBelow(s.producers.stableBelow(log.Offset(hw)))))
	m.p.catalog.Store(archived)
	m.p.setLogStart(log.Offset(s.start))
	m.p.changes.Add(1)
	return nil
}

// LeadershipChanged wakes parked fetches, because their responses may have changed, and the callers
// of AwaitReady.
func (m *machine) LeadershipChanged(l raft.Leadership) {
	g := m.p.group.Load()
	m.p.delivery.Activity().NoteLeader(l.Ready, g != nil && l.Leader != raft.NoNode && l.Leader != g.Host())
	m.p.wakeAll()
}
