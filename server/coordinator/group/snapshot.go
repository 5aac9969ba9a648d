package group

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"balsa/internal/wire"
)

// snapshotVersion is the first byte of a snapshot. Version 1 has no transactions.
const snapshotVersion = 2

// Snapshot encodes the state: the version, then the records that build it, each after its length.
// Equal states give equal bytes.
func (s *State) Snapshot() []byte {
	return wire.EncodeSnapshot(snapshotVersion, s.metadata, record.fields, s.addRecords)
}

// addRecords adds the records that build the state.
func (s *State) addRecords(add func(record)) {
	for id, p := range sorted(s.producers) {
		add(transactionEnded{producerID: id, epoch: p.epoch, coordinatorEpoch: p.coordinatorEpoch, time: p.time})
	}
	for id, g := range sorted(s.groups) {
		if g.membership != nil {
			add(groupStored{id, *g.membership})
		}
		if g.consumer != nil {
			for _, r := range g.consumer.records(id) {
				add(r)
			}
		}
		if g.share != nil {
			for _, r := range g.share.records(id) {
				add(r)
			}
		}
		if g.streams != nil {
			for _, r := range g.streams.records(id) {
				add(r)
			}
		}
		s.addOffsets(id, g, add)
	}
}

// addOffsets adds a group's offsets. The pending offsets that a committed one supersedes come
// before it, the others after it.
func (s *State) addOffsets(id string, g *stored, add func(record)) {
	pending := func(topic string, partition int32, superseded bool) {
		for _, o := range g.pending[topic][partition] {
			if o.superseded == superseded {
				committed := offsetCommitted{group: id, topic: topic, partition: partition, offset: o.offset}
				add(offsetPending{o.producerID, s.producers[o.producerID].epoch, committed})
			}
		}
	}
	for topic, partitions := range sorted(g.offsets) {
		for partition, o := range sorted(partitions) {
			pending(topic, partition, true)
			add(offsetCommitted{group: id, topic: topic, partition: partition, offset: o})
		}
	}
	for topic, partitions := range sorted(g.pending) {
		for partition := range sorted(partitions) {
			pending(topic, partition, false)
		}
	}
}

// Restore replaces the state with a snapshot; nil is the empty state. After an error the state is
// unchanged.
func (s *State) Restore(snapshot []byte) error {
	restored := NewState()
	metadata, err := wire.ReplaySnapshot(snapshot, "group", snapshotVersion, restored.Replay)
	if err != nil {
		return err
	}
	restored.metadata = max(restored.metadata, metadata)
	*s = *restored
	return nil
}

// sorted iterates over m in ascending order of the keys.
func sorted[K cmp.Ordered, V any](m map[K]V) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for _, k := range slices.Sorted(maps.Keys(m)) {
			if !yield(k, m[k]) {
				return
			}
		}
	}
}
