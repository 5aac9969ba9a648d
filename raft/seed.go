package raft

import (
	"errors"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"balsa/log"
	"balsa/raft/internal/metastore"
	"balsa/raft/internal/termstore"
)

// Seed turns a log that was filled from a backup into the replica of a new group. All its entries
// count as committed, and state is the state machine after the last one. The log must have no entry
// that changes members. Each of the voters needs the same log.
func Seed(plog *log.Log, voters []NodeID, state []byte) error {
	if err := plog.Sync(); err != nil {
		return err
	}
	last, epoch := plog.LastEntry()
	p := position{
		index: last, term: epoch, machineIndex: last, baseOffset: plog.NextOffset(),
		config: voterConfiguration(voters), configIndex: 1, machine: state,
	}
	return plog.SaveCheckpoint(log.Checkpoint{Index: last, State: p.encode()})
}

// SeedTerms creates the term store in a data directory, with the last epochs of its seeded logs.
func SeedTerms(dir string, epochs map[GroupID]log.Epoch) error {
	terms, err := termstore.Open(filepath.Join(dir, StableFile), false, nil)
	if err != nil {
		return err
	}
	var writes errgroup.Group // concurrent changes share a transaction
	for id, epoch := range epochs {
		writes.Go(func() error { return terms.Group(id.key()).SetUint64(currentTerm, uint64(epoch)) })
	}
	return errors.Join(writes.Wait(), terms.Close())
}

// SeedMetadata writes the metadata of a new cluster, which begins with a state instead of empty.
// dir is that of OpenMetadata. The next entry follows index. Each of the members needs the same
// state.
func SeedMetadata(dir string, members []NodeID, index log.Index, state []byte) error {
	return metastore.Seed(dir, metadataConfiguration(members), uint64(index), state)
}
