package raft

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"sync"
	"sync/atomic"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/invariant"
	"balsa/log"
	"balsa/log/batch"
)

// replicaState is the hraft.FSM of a partition's StateMachine. It also tracks the parts of a
// position.
type replicaState struct {
	plog        *log.Log
	store       *entryStore
	machine     StateMachine
	needPayload bool

	mu          sync.Mutex // guards the fields below and the state machine
	applied     log.Index  // the last entry that the state machine covers
	config      hraft.Configuration
	configIndex uint64
	entries     []Entry // reused by ApplyBatch
	cut         cut

	// members is config for the library's main goroutine, which must not wait for the state machine.
	members atomic.Pointer[hraft.Configuration]
}

// setConfig notes the configuration of the position. The caller holds f.mu.
func (f *replicaState) setConfig(c hraft.Configuration, index uint64) {
	f.config, f.configIndex = c, index
	f.members.Store(&c)
}

// ApplyBatch gives committed entries to the state machine (hraft.BatchingFSM).
func (f *replicaState) ApplyBatch(logs []*hraft.Log) []any {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cut.beforeApply(log.Index(f.store.applied.Load()))
	entries := f.entries[:0]
	var covered []Entry
	for _, l := range logs {
		if l.Type == hraft.LogConfiguration {
			f.setConfig(hraft.DecodeConfiguration(l.Data), l.Index)
			continue
		}
		switch i := log.Index(l.Index); {
		case i < f.plog.FirstIndex(): // the log was reset to a position that covers it, and will be restored next
		case i <= f.applied: // the state that the leader sent covers it
			covered = f.appendEntry(covered, l)
			f.checkNotPassed(i, covered[len(covered)-1].Kind)
		default:
			entries = f.appendEntry(entries, l)
		}
	}
	if len(covered) > 0 {
		f.machine.Reindex(covered)
	}
	if len(entries) > 0 {
		f.machine.Apply(entries)
	}
	clear(entries)
	f.entries = entries
	if last := log.Index(logs[len(logs)-1].Index); last > f.applied {
		f.applied = last
	}
	f.store.applied.Store(logs[len(logs)-1].Index)
	return make([]any, len(logs))
}

// checkNotPassed ends the process if the position has passed an entry before the state machine got
// it. After a restart from that position the entry would never be applied. Only no-ops and barriers
// may be passed, see skipUnapplied.
func (f *replicaState) checkNotPassed(i log.Index, kind batch.Kind) {
	if at := f.store.applied.Load(); uint64(i) <= at && kind != batch.KindNoop && kind != batch.KindBarrier {
		invariant.Check(false, "I5: entry %d is not applied yet, but the position is at entry %d", i, at)
	}
}

// appendEntry appends an entry. A gap is appended only once, although the library has an entry for
// each index that it covers.
func (f *replicaState) appendEntry(entries []Entry, l *hraft.Log) []Entry {
	if k := len(entries); k > 0 && formOf(l) == formGap && entries[k-1].Kind == batch.KindGap &&
		log.Index(l.Index) < entries[k-1].Index+log.Index(entries[k-1].Header.Entries()) {
		return entries
	}
	return append(entries, f.entry(l))
}

func (f *replicaState) entry(l *hraft.Log) Entry {
	info, err := f.plog.Info(log.Index(l.Index))
	invariant.Check(err == nil, "committed entry %d cannot be read: %v", l.Index, err)
	e := Entry{Index: info.First, Epoch: info.Header.Epoch, Kind: info.Header.Kind, Header: info.Header}
	switch {
	case e.Kind == batch.KindGap:
	case e.Kind != batch.KindData:
		e.Payload = l.Data
	case !f.needPayload && !e.Header.IsControl():
	case l.Data != nil:
		e.Payload = l.Data
	default:
		b, err := f.plog.Entry(e.Index)
		invariant.Check(err == nil, "committed entry %d cannot be read: %v", l.Index, err)
		e.Payload = b
	}
	return e
}

// Apply exists for hraft.FSM. The library calls ApplyBatch instead.
func (f *replicaState) Apply(l *hraft.Log) any { return f.ApplyBatch([]*hraft.Log{l})[0] }

// StoreConfiguration implements hraft.ConfigurationStore. Only for such an FSM does the library
// pass configurations to ApplyBatch.
func (f *replicaState) StoreConfiguration(index uint64, c hraft.Configuration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.setConfig(c, index)
}

// Snapshot declines: the log is the data, so the library must not compact it into a snapshot.
func (f *replicaState) Snapshot() (hraft.FSMSnapshot, error) {
	return nil, hraft.ErrNothingNewToSnapshot
}

// Restore restores a position that the leader sent. The log has been reset to it already.
func (f *replicaState) Restore(r io.ReadCloser) error {
	b, err := io.ReadAll(r)
	if err = errors.Join(err, r.Close()); err != nil {
		return fmt.Errorf("read position: %w", err)
	}
	p, err := decodePosition(b)
	if err != nil {
		return err
	}
	return f.restore(p)
}

func (f *replicaState) restore(p position) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.machine.Restore(p.machine); err != nil {
		return fmt.Errorf("restore state machine: %w", err)
	}
	f.applied = p.machineIndex
	f.setConfig(p.config, p.configIndex)
	f.store.applied.Store(uint64(p.index))
	return nil
}

// capture returns the position after the last applied entry.
func (f *replicaState) capture() position {
	p, pieces := f.captureStream()
	size := 0
	for piece := range pieces {
		size += len(piece)
	}
	p.machine = slices.Grow(p.machine, size) // a buffer that grows would allocate five times as much
	for piece := range pieces {
		p.machine = append(p.machine, piece...)
	}
	return p
}

// captureStream is capture, but returns the machine's state apart from the position, in pieces.
func (f *replicaState) captureStream() (position, iter.Seq[[]byte]) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.skipUnapplied()
	p := position{index: log.Index(f.store.applied.Load()), machineIndex: f.applied, config: f.config, configIndex: f.configIndex}
	return p, f.machine.StreamSnapshot()
}

// skipUnapplied advances applied over committed no-ops and barriers, which the library does not
// pass to the state machine. A position before them would keep their segment from being deleted
// until something else is written. The library must have processed them already: it panics if an
// entry is gone that it is about to pass on. The caller holds f.mu.
func (f *replicaState) skipUnapplied() {
	i := log.Index(f.store.applied.Load())
	for handled := f.store.handled(); i < handled; i++ {
		info, err := f.plog.Info(i + 1)
		if err != nil || info.Header.Kind != batch.KindNoop && info.Header.Kind != batch.KindBarrier {
			break
		}
	}
	f.applied = max(f.applied, i)
	f.store.applied.Store(uint64(i))
}

// movedFrom reports whether the position has moved since it was after entry i.
func (f *replicaState) movedFrom(i log.Index) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.skipUnapplied()
	return log.Index(f.store.applied.Load()) != i
}
