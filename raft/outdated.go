package raft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"

	"balsa/raft/internal/directory"
	"balsa/raft/internal/termstore"
)

// ErrOutdated means that a replica's log may lack entries that it has acknowledged. It wraps ErrLostLog, so
// the replica is rebuilt. The log stays until then, because it may be the last copy.
var ErrOutdated = fmt.Errorf("%w in part: it is an older copy, or has lost files", ErrLostLog)

// outdatedKey marks such a replica in the term store. If its value is an entryMark, a log with that entry is
// complete.
var outdatedKey = []byte("Outdated")

// Rejoin turns a data directory that its cluster refuses into a new one, which joins the cluster. logs
// names the groups of which it has a log. No Host may use the directory. The call can be repeated.
//
// The directory forgets all that it knew of other directories, because that may be of another history.
func Rejoin(dir string, logs []GroupID) (err error) {
	stable, err := termstore.Open(filepath.Join(dir, StableFile), false, nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stable.Close()) }()
	if err := markJoiners(stable, logs, true); err != nil {
		return err
	}
	if err := markJoiners(stable, []GroupID{MetadataGroup}, false); err != nil {
		return err
	}
	id, err := newIncarnation()
	if err != nil {
		return err
	}
	return directory.Reset(stable, directory.ID(id))
}

// markJoiners makes replicas joiners from their next opening on. They keep their terms.
func markJoiners(d *termstore.DB, ids []GroupID, outdated bool) error {
	incarnation, err := newIncarnation()
	if err != nil {
		return err
	}
	keys, value := [][]byte{joiningKey}, binary.BigEndian.AppendUint64(nil, incarnation)
	if outdated {
		keys = append(keys, outdatedKey)
	}
	return d.Change(func(tx *termstore.Tx) {
		for _, id := range ids {
			for _, key := range keys {
				tx.Put(id.key(), key, value)
			}
		}
	})
}

// resetToJoiners replaces the keys of groups by the mark of a joining replica.
func resetToJoiners(d *termstore.DB, ids []GroupID) error {
	incarnations := make([]uint64, len(ids))
	for i := range ids {
		var err error
		if incarnations[i], err = newIncarnation(); err != nil {
			return err
		}
	}
	return d.Change(func(tx *termstore.Tx) {
		for i, id := range ids {
			tx.DeleteGroup(id.key())
			mark := binary.BigEndian.AppendUint64(nil, incarnations[i])
			tx.Put(id.key(), joiningKey, mark)
		}
	})
}
