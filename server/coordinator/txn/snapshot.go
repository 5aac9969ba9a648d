package txn

import "balsa/internal/wire"

// snapshotVersion is the first byte of a snapshot.
const snapshotVersion = 1

// Snapshot returns the state as bytes: the version, the metadata version, then the records from
// which Restore rebuilds it, each with its length in front. Equal states give equal bytes.
func (s *State) Snapshot() []byte {
	return wire.EncodeSnapshot(snapshotVersion, s.metadata, record.fields, s.addRecords)
}

// addRecords adds the records that build the state.
func (s *State) addRecords(add func(record)) {
	for id, t := range sorted(s.transactions) {
		add(transactionChanged{id, t.Transaction})
		if len(t.partitions) > 0 {
			add(partitionsAdded{id: id, partitions: t.sortedPartitions()})
		}
	}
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
