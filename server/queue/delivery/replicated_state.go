package delivery

import (
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"

	"balsa/internal/invariant"
	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/server/queue/share"
)

// replicatedState follows from the committed entries, so it is the same on every replica.
type replicatedState struct {
	mu sync.Mutex // guards the fields below
	// groups has the state of each share group by its id.
	groups    groupStates
	deletions deletions
	cancelled cancellations
	// derived counts the new states that depend on cancelled, since the start of the process.
	derived int64
	// updates counts, for each group, the bytes of applied entries since one of them last replaced
	// the whole state. It begins anew with each start of the process.
	updates map[string]int64
	// finished has Depth.Finished of each group.
	finished map[string]int64
}

// Apply applies a committed entry of batch.KindShare. index is its Raft index.
func (e *Engine) Apply(index log.Index, payload []byte) {
	decided, err := decodeEntry(payload)
	invariant.Check(err == nil, "share group entry %d: %v", index, err)
	r := &e.replicated
	r.mu.Lock()
	defer r.mu.Unlock()
	r.countFinished(&decided)
	e.activity.count(&decided, r.groups[decided.group])
	r.apply(&decided, e.Log.LogStart())
	r.countUpdate(&decided, len(payload))
}

// apply applies an entry. The caller holds r.mu.
func (r *replicatedState) apply(e *entry, logStart log.Offset) {
	s := r.groups[e.group]
	switch e.op {
	case opInitialise:
		if s == nil {
			r.create(e, logStart)
		} else {
			s.SetEpoch(e.epoch)
		}
	case opReset:
		r.create(e, logStart)
	case opDelete:
		delete(r.groups, e.group)
		r.deletions.add(e.epoch)
	case opChange:
		r.cancelled.collect(e.change, logStart)
		if s != nil { // nil if the group was deleted while this entry was in flight
			s.Apply(e.change)
		}
	case opSnapshot:
		// If compaction has removed earlier entries of the group, the snapshot replaces them.
		// Otherwise it changes nothing.
		e.state.AdvanceStart(logStart)
		r.groups[e.group] = e.state
	}
}

// create gives a group a new state. The caller holds r.mu.
func (r *replicatedState) create(e *entry, logStart log.Offset) {
	s := r.groups[e.group]
	if s == nil {
		s = share.New(0)
	}
	cancelled := r.cancelledForAll(e.start)
	s.SetStart(max(e.start, logStart))
	s.Apply(cancelled)
	if r.cancelled.size() > 0 {
		r.derived++
	}
	s.SetEpoch(e.epoch)
	r.groups[e.group] = s
}

// countUpdate counts the bytes of an applied entry, for ProposeSnapshots. The caller holds r.mu.
func (r *replicatedState) countUpdate(e *entry, payload int) {
	if e.op == opChange && r.groups[e.group] != nil {
		r.updates[e.group] += batch.HeaderLen + int64(payload)
		return
	}
	if e.op != opInitialise { // the entry replaced the state
		delete(r.updates, e.group)
	}
}

// AdvanceStart tells all groups that the records below the log start offset are deleted.
func (e *Engine) AdvanceStart(logStart log.Offset) {
	r := &e.replicated
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.groups {
		s.AdvanceStart(logStart)
	}
	r.cancelled.advanceStart(logStart)
}

// starts returns the share-partition start offset (SPSO) of each group.
func (r *replicatedState) starts() map[string]log.Offset {
	r.mu.Lock()
	defer r.mu.Unlock()
	starts := make(map[string]log.Offset, len(r.groups))
	for group, s := range r.groups {
		starts[group] = s.Start()
	}
	return starts
}

// runsForEach returns how many runs a group may have, if all together may have about most.
func (r *replicatedState) runsForEach(most int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	sum := 0
	for _, s := range r.groups {
		sum += s.Len()
	}
	if sum < most {
		return most
	}
	return most / len(r.groups)
}

// undecided says for each group whether a record waits or is in flight.
func (r *replicatedState) undecided(o log.Offset) map[string]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := make(map[string]bool, len(r.groups))
	for group, s := range r.groups {
		all[group] = isUndecided(s, o)
	}
	return all
}

func isUndecided(s *share.Partition, o log.Offset) bool {
	at, _ := s.At(o) // Available beyond the window
	return o >= s.Start() && (at.State == share.Available || at.State == share.Acquired)
}

// stateOf returns a copy of a group's state, or nil if it has none.
func (r *replicatedState) stateOf(group string) *share.Partition {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.groups[group]; s != nil {
		return s.Clone()
	}
	return nil
}

// shareMemoryWith lets s.leader use the memory of the replicated state where both are equal, if that frees
// enough. The caller holds Engine.mu.
func (r *replicatedState) shareMemoryWith(s *sharePartition) {
	if !s.leader.ShouldAdopt() {
		return
	}
	if state := r.stateOf(s.group); state != nil {
		s.leader.Adopt(state)
	}
}

// HasGroup says whether a share group has a state in this partition.
func (e *Engine) HasGroup(group string) bool {
	e.replicated.mu.Lock()
	defer e.replicated.mu.Unlock()
	return e.replicated.groups[group] != nil
}

// ids returns the ids of the groups, in no order.
func (r *replicatedState) ids() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Keys(r.groups))
}

// latestEpoch returns the epoch of the latest replicated request about a group. If the group has no
// state (exists is false), it is the epoch of the latest deletion by the coordinator shard.
func (r *replicatedState) latestEpoch(group string, shard int32) (latest share.Epoch, exists bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.groups[group]; s != nil {
		return s.Epoch(), true
	}
	return r.deletions[shard], false
}

// Stream returns the encoded replicated state in pieces, for the partition's snapshots. Each
// iteration yields the state at the time of the call, and holds no lock. A piece is valid until the
// next.
func (e *Engine) Stream() iter.Seq[[]byte] {
	r := &e.replicated
	r.mu.Lock()
	defer r.mu.Unlock()
	groups, deleted := make(groupStates, len(r.groups)), r.deletions.appendTo(nil)
	for id, s := range r.groups {
		groups[id] = s.Clone()
	}
	if w := r.cancelled.window; w != nil {
		groups[cancellationsID] = w.Clone()
	}
	return func(yield func([]byte) bool) {
		if groups.stream(yield) {
			yield(deleted)
		}
	}
}

// Snapshot is a decoded replicated state.
type Snapshot struct {
	groups    groupStates
	deletions deletions
	cancelled cancellations
}

// DecodeSnapshot decodes the bytes of Engine.Stream. hasDeletions is false for a snapshot of
// an early version, which ends after the groups.
func DecodeSnapshot(d *wire.Decoder, hasDeletions bool) (Snapshot, error) {
	groups, err := decodeGroupStates(d)
	if err != nil {
		return Snapshot{}, err
	}
	s := Snapshot{groups: groups, cancelled: cancellations{groups[cancellationsID]}}
	delete(groups, cancellationsID)
	if hasDeletions {
		s.deletions = decodeDeletions(d)
	}
	return s, d.Err
}

// Restore replaces the replicated state. The zero Snapshot is the state without any share groups.
func (e *Engine) Restore(s Snapshot) {
	r := &e.replicated
	r.mu.Lock()
	defer r.mu.Unlock()
	r.groups, r.deletions, r.cancelled = s.groups, s.deletions, s.cancelled
	if r.groups == nil {
		r.groups = groupStates{}
	}
	if r.deletions == nil {
		r.deletions = deletions{}
	}
	clear(r.updates)
}

// groupStates holds the state of each share group by its id.
type groupStates map[string]*share.Partition

// stream yields the encoded states in pieces. It returns false if yield did.
func (g groupStates) stream(yield func([]byte) bool) bool {
	b := binary.AppendUvarint(nil, uint64(len(g)))
	for _, id := range slices.Sorted(maps.Keys(g)) {
		b = append(binary.AppendUvarint(b, uint64(len(id))), id...)
		for piece := range g[id].Stream(b) {
			if !yield(piece) {
				return false
			}
			b = piece[:0]
		}
	}
	return yield(b)
}

func decodeGroupStates(d *wire.Decoder) (groupStates, error) {
	const minBytes = 2
	groups := groupStates{}
	for range d.Count(minBytes) {
		id := d.Str()
		if d.Err != nil {
			break
		}
		s, rest, err := share.Decode(d.B)
		if err != nil {
			return nil, fmt.Errorf("state of share group %q: %w", id, err)
		}
		groups[id], d.B = s, rest
	}
	return groups, d.Err
}

// deletions has, for each coordinator shard, the epoch of its latest request that deleted a group's
// state here. A deleted group has no epoch of its own any more, so this one stops late requests
// that would create its state again.
//
// Replicas may differ here. Compaction may have removed old deletions before a replica copied the
// log, and only the leader uses them.
type deletions map[int32]share.Epoch

func (d deletions) add(e share.Epoch) {
	if latest, known := d[e.Shard]; !known || latest.Before(e) {
		d[e.Shard] = e
	}
}

func (d deletions) appendTo(b []byte) []byte {
	w := wire.Encoder{B: b}
	w.Uvarint(uint64(len(d)))
	for _, shard := range slices.Sorted(maps.Keys(d)) {
		d[shard].AppendTo(&w)
	}
	return w.B
}

func decodeDeletions(d *wire.Decoder) deletions {
	const minBytes = 3
	found := deletions{}
	for range d.Count(minBytes) {
		found.add(share.DecodeEpoch(d))
	}
	return found
}
