package raft

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"runtime"
	"slices"
	"sync"

	"balsa/raft/internal/library"
)

var errNotFound = library.ErrNotFound

var (
	currentTerm  = []byte(library.CurrentTermKey)
	lastVoteTerm = []byte(library.LastVoteTermKey)
	lastVoteCand = []byte(library.LastVoteCandidateKey)
)

// stableID is the encoded id of a group. Its keys begin with it.
type stableID [20]byte

// stableBatch is the changes of one transaction.
type stableBatch struct {
	changes []func(*stableTx)
	done    chan struct{}
	err     error // set before done is closed
}

// change makes a change durable. All changes that arrive during one transaction share the next.
// bbolt's Batch closes a batch after a fixed time instead, so a slower disk would get more fsyncs.
func (d *stableDB) change(f func(*stableTx)) error {
	d.mu.Lock()
	if d.next == nil {
		d.next = &stableBatch{done: make(chan struct{})}
	}
	batch := d.next
	batch.changes = append(batch.changes, f)
	if !d.writing {
		d.writing = true
		go d.commit()
	}
	d.mu.Unlock()
	<-batch.done
	return batch.err
}

// commit writes transactions until no change waits.
func (d *stableDB) commit() {
	for {
		runtime.Gosched() // on a busy node, runnable goroutines add their changes first
		d.mu.Lock()
		batch := d.next
		d.next, d.writing = nil, batch != nil
		d.mu.Unlock()
		if batch == nil {
			return
		}
		batch.err = d.write(batch.changes)
		close(batch.done)
	}
}

// group returns the store of one group.
func (d *stableDB) group(id stableID) *stableStore { return &stableStore{db: d, prefix: id[:]} }

// groups returns all groups that have a key.
func (d *stableDB) groups() (ids []stableID) {
	d.content.Load().each(groupsBucket, nil, func(key, _ []byte) {
		if id := stableID(key); len(ids) == 0 || ids[len(ids)-1] != id {
			ids = append(ids, id)
		}
	})
	return ids
}

// stableStore is one group's hraft.StableStore. It reads from memory.
type stableStore struct {
	db     *stableDB
	prefix []byte

	mu sync.Mutex // guards voteTerm
	// voteTerm is a LastVoteTerm that is not written yet. hashicorp/raft always sets the candidate
	// next (persistVote). Both are written in one transaction, so a crash cannot separate them.
	voteTerm []byte
}

// used reports whether the group has any key, so it took part in something on this node.
func (s *stableStore) used() (used bool) {
	s.db.content.Load().each(groupsBucket, s.prefix, func(_, _ []byte) { used = true })
	return used
}

func (s *stableStore) has(key []byte) bool {
	_, err := s.Get(key)
	return err == nil
}

// unset deletes a key durably.
func (s *stableStore) unset(key []byte) error {
	err := s.db.change(func(tx *stableTx) { tx.delete(groupsBucket, slices.Concat(s.prefix, key)) })
	if err != nil {
		return fmt.Errorf("write term or vote: %w", err)
	}
	return nil
}

// Get returns the value of key, or an error with the text "not found".
func (s *stableStore) Get(key []byte) ([]byte, error) {
	v, ok := s.db.content.Load().get(groupsBucket, slices.Concat(s.prefix, key))
	if !ok {
		return nil, errNotFound
	}
	return v, nil
}

// Set stores a value durably.
func (s *stableStore) Set(key, value []byte) error {
	writes := map[string][]byte{string(key): bytes.Clone(value)}
	s.mu.Lock()
	if bytes.Equal(key, lastVoteCand) && s.voteTerm != nil {
		writes[string(lastVoteTerm)] = s.voteTerm
		s.voteTerm = nil
	}
	s.mu.Unlock()
	return s.write(writes)
}

// SetUint64 stores a number durably. Only LastVoteTerm is not durable before the candidate is set.
func (s *stableStore) SetUint64(key []byte, v uint64) error {
	value := binary.BigEndian.AppendUint64(nil, v)
	if bytes.Equal(key, lastVoteTerm) {
		s.mu.Lock()
		s.voteTerm = value
		s.mu.Unlock()
		return nil
	}
	return s.write(map[string][]byte{string(key): value})
}

// GetUint64 returns the number stored under key, or 0 and an error with the text "not found".
func (s *stableStore) GetUint64(key []byte) (uint64, error) {
	v, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	if len(v) != 8 {
		return 0, fmt.Errorf("term store: %s has %d bytes, want 8", key, len(v))
	}
	return binary.BigEndian.Uint64(v), nil
}

func (s *stableStore) write(writes map[string][]byte) error {
	err := s.db.change(func(tx *stableTx) {
		for k, v := range writes {
			tx.put(groupsBucket, append(bytes.Clone(s.prefix), k...), v)
		}
	})
	if err != nil {
		return fmt.Errorf("write term or vote: %w", err)
	}
	return nil
}
