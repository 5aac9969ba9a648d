package raft

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	hraft "github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"golang.org/x/sync/errgroup"

	"balsa/log"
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
	terms, err := openStableDB(filepath.Join(dir, StableFile))
	if err != nil {
		return err
	}
	var writes errgroup.Group // concurrent changes share a transaction
	for id, epoch := range epochs {
		writes.Go(func() error {
			group, err := terms.group(id)
			if err != nil {
				return err
			}
			return group.SetUint64(currentTerm, uint64(epoch))
		})
	}
	return errors.Join(writes.Wait(), terms.Close())
}

// SeedMetadata writes the metadata of a new cluster, which begins with a state instead of empty.
// dir is that of OpenMetadata. The next entry follows index. Each of the members needs the same
// state.
func SeedMetadata(dir string, members []NodeID, index log.Index, state []byte) error {
	const term = 1
	snaps, err := hraft.NewFileSnapshotStoreWithLogger(dir, retainedSnapshots, newHclog(slog.New(slog.DiscardHandler)))
	if err != nil {
		return fmt.Errorf("seed metadata: %w", err)
	}
	_, addresses := hraft.NewInmemTransport("") // the library encodes the members with a transport
	sink, err := snaps.Create(hraft.SnapshotVersionMax, uint64(index), term, metadataConfiguration(members), 1, addresses)
	if err == nil {
		err = metadataSnapshot(state).Persist(sink)
	}
	if err != nil {
		return fmt.Errorf("seed metadata: %w", err)
	}
	bolt, err := raftboltdb.New(raftboltdb.Options{Path: filepath.Join(dir, MetadataFile)})
	if err != nil {
		return fmt.Errorf("seed metadata: %w", err)
	}
	return errors.Join(bolt.SetUint64(currentTerm, term), bolt.Close(), syncNames(dir))
}
