package termstore

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"runtime"
	"slices"
	"sync"

	"balsa/raft/internal/library"
)

var (
	lastVoteTerm = []byte(library.LastVoteTermKey)
	lastVoteCand = []byte(library.LastVoteCandidateKey)
)

// ID is the encoded id of a group. Its keys begin with it.
type ID [20]byte

// writeBatch is the changes of one transaction.
type writeBatch struct {
	changes []func(*Tx)
	done    chan struct{}
	err     error // set before done is closed
}

// Change makes a change durable. All changes that arrive during one transaction share the next.
// bbolt's Batch closes a batch after a fixed time instead, so a slower disk would get more fsyncs.
func (d *DB) Change(f func(*Tx)) error {
	d.mu.Lock()
	if d.next == nil {
		d.next = &writeBatch{done: make(chan struct{})}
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
func (d *DB) commit() {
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

// Group returns the store of one group.
func (d *DB) Group(id ID) *Group { return &Group{db: d, prefix: id[:]} }

// Groups returns all groups that have a key.
func (d *DB) Groups() (ids []ID) {
	d.content.Load().each(groupsBucket, nil, func(key, _ []byte) {
		if id := ID(key); len(ids) == 0 || ids[len(ids)-1] != id {
			ids = append(ids, id)
		}
	})
	return ids
}

// Group is one group's hraft.StableStore. It reads from memory.
type Group struct {
	db     *DB
	prefix []byte

	mu sync.Mutex // guards voteTerm
	// voteTerm is a LastVoteTerm that is not written yet. hashicorp/raft always sets the candidate
	// next (persistVote). Both are written in one transaction, so a crash cannot separate them.
	voteTerm []byte
}

// Used reports whether the group has any key, so it took part in something on this node.
func (s *Group) Used() (used bool) {
	s.db.content.Load().each(groupsBucket, s.prefix, func(_, _ []byte) { used = true })
	return used
}

// Has reports whether a key has a value.
func (s *Group) Has(key []byte) bool {
	_, err := s.Get(key)
	return err == nil
}

// Unset deletes a key durably.
func (s *Group) Unset(key []byte) error {
	err := s.db.Change(func(tx *Tx) { tx.delete(groupsBucket, slices.Concat(s.prefix, key)) })
	if err != nil {
		return fmt.Errorf("write term or vote: %w", err)
	}
	return nil
}

// Get returns the value of key, or an error with the text "not found".
func (s *Group) Get(key []byte) ([]byte, error) {
	v, ok := s.db.content.Load().get(groupsBucket, slices.Concat(s.prefix, key))
	if !ok {
		return nil, library.ErrNotFound
	}
	return v, nil
}

// Set stores a value durably.
func (s *Group) Set(key, value []byte) error {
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
func (s *Group) SetUint64(key []byte, v uint64) error {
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
func (s *Group) GetUint64(key []byte) (uint64, error) {
	v, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	if len(v) != 8 {
		return 0, fmt.Errorf("term store: %s has %d bytes, want 8", key, len(v))
	}
	return binary.BigEndian.Uint64(v), nil
}

func (s *Group) write(writes map[string][]byte) error {
	err := s.db.Change(func(tx *Tx) {
		for k, v := range writes {
			tx.put(groupsBucket, append(bytes.Clone(s.prefix), k...), v)
		}
	})
	if err != nil {
		return fmt.Errorf("write term or vote: %w", err)
	}
	return nil
}
