package txn

import "balsa/internal/wire"

// snapshotVersion is the first byte of a snapshot.
const snapshotVersion = 1

// Snapshot returns the state as bytes: the version, the metadata version, then the records from
// which Restore rebuilds it, each with its length in front. Equal states give equal bytes.
func (s *State) Snapshot() []byte {
	e := wire.Encoder{B: []byte{snapshotVersion}}
	e.Uvarint(s.metadata)
	r := wire.NewWriter(nil)
	add := func(rec record) {
		r.B = r.B[:0]
		rec.fields(&r.Fields)
		e.Bytes(r.B)
	}
	for id, t := range sorted(s.transactions) {
		add(transactionChanged{id, t.Transaction})
		if len(t.partitions) > 0 {
			add(partitionsAdded{id: id, partitions: t.sortedPartitions()})
		}
	}
	return e.B
}

// Restore replaces the state with the one in a snapshot; nil is the empty state. After an error the
// state is unchanged.
func (s *State) Restore(snapshot []byte) error {
	restored := NewState()
	metadata, err := wire.ReplaySnapshot(snapshot, "transaction", snapshotVersion, restored.Replay)
	if err != nil {
		return err
	}
	restored.metadata = max(restored.metadata, metadata)
	*s = *restored
	return nil
}
