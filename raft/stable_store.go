package raft

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"balsa/log/vfs"
)

// errNotFound has the text that hashicorp/raft compares with.
var errNotFound = errors.New("not found")

var (
	stableBucket = []byte("groups")
	lastVoteTerm = []byte("LastVoteTerm") // hashicorp/raft's keys
	lastVoteCand = []byte("LastVoteCand")
)

// StableFile is the name of the file of terms and votes in HostConfig.Dir.
const StableFile = "stable.db"

// stableDB keeps the terms and votes of all groups of a node in one bbolt file. Its keys begin with
// the group's id. Writes of many groups share a transaction, so thousands of simultaneous elections
// need tens of fsyncs.
type stableDB struct {
	db *bbolt.DB
	// update is db.Update. Tests make it slow.
	update func(func(*bbolt.Tx) error) error

	mu      sync.Mutex   // guards the fields below
	next    *stableBatch // the changes that wait for the next transaction; nil if there are none
	writing bool         // commit runs
}

// stableBatch is the changes of one transaction.
type stableBatch struct {
	changes []func(*bbolt.Bucket) error
	done    chan struct{}
	err     error // set before done is closed
}

// change makes a change durable. All changes that arrive during one transaction share the next.
// bbolt's Batch closes a batch after a fixed time instead, so a slower disk would get more fsyncs.
func (d *stableDB) change(f func(*bbolt.Bucket) error) error {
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
		batch.err = d.update(func(tx *bbolt.Tx) error {
			for _, f := range batch.changes {
				if err := f(tx.Bucket(stableBucket)); err != nil {
					return err
				}
			}
			return nil
		})
		close(batch.done)
	}
}

func openStableDB(path string) (*stableDB, error) {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{Timeout: time.Second, NoFreelistSync: true})
	if err != nil {
		return nil, fmt.Errorf("open term store %s: %w", path, err)
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		_, err := tx.CreateBucketIfNotExists(stableBucket)
		return err
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("prepare term store %s: %w", path, err), db.Close())
	}
	return &stableDB{db: db, update: db.Update}, nil
}

func (d *stableDB) Close() error { return d.db.Close() }

// group loads the keys of one group.
func (d *stableDB) group(id GroupID) (*stableStore, error) {
	s := &stableStore{db: d, prefix: id.appendTo(nil), values: map[string][]byte{}}
	err := d.db.View(func(tx *bbolt.Tx) error {
		c := tx.Bucket(stableBucket).Cursor()
		for k, v := c.Seek(s.prefix); k != nil && bytes.HasPrefix(k, s.prefix); k, v = c.Next() {
			s.values[string(k[len(s.prefix):])] = bytes.Clone(v)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read terms of group %s: %w", id, err)
	}
	return s, nil
}

// remove deletes the keys of a group.
func (d *stableDB) remove(id GroupID) error {
	prefix := id.appendTo(nil)
	return d.change(func(b *bbolt.Bucket) error { return deletePrefix(b, prefix) })
}

// rejoin replaces the keys of groups by the mark of a joining replica.
func (d *stableDB) rejoin(ids []GroupID) error {
	incarnations := make([]uint64, len(ids))
	for i := range ids {
		var err error
		if incarnations[i], err = newIncarnation(); err != nil {
			return err
		}
	}
	return d.change(func(b *bbolt.Bucket) error {
		for i, id := range ids {
			prefix := id.appendTo(nil)
			if err := deletePrefix(b, prefix); err != nil {
				return err
			}
			if err := b.Put(append(prefix, joiningKey...), binary.BigEndian.AppendUint64(nil, incarnations[i])); err != nil {
				return err
			}
		}
		return nil
	})
}

// groups returns all groups that have a key.
func (d *stableDB) groups() ([]GroupID, error) {
	var ids []GroupID
	err := d.db.View(func(tx *bbolt.Tx) error {
		c := tx.Bucket(stableBucket).Cursor()
		for k, _ := c.First(); k != nil; k, _ = c.Next() {
			if len(k) < groupIDLen {
				return fmt.Errorf("term store: key of %d bytes", len(k))
			}
			if id := parseGroupID(k); len(ids) == 0 || ids[len(ids)-1] != id {
				ids = append(ids, id)
			}
		}
		return nil
	})
	return ids, err
}

func deletePrefix(b *bbolt.Bucket, prefix []byte) error {
	c := b.Cursor()
	for k, _ := c.Seek(prefix); k != nil && bytes.HasPrefix(k, prefix); k, _ = c.Seek(prefix) {
		if err := c.Delete(); err != nil {
			return err
		}
	}
	return nil
}

// stableStore is one group's hraft.StableStore. It reads from memory.
type stableStore struct {
	db     *stableDB
	prefix []byte

	mu     sync.Mutex
	values map[string][]byte
	// voteTerm is a LastVoteTerm that is not written yet. hashicorp/raft always sets the candidate
	// next (persistVote). Both are written in one transaction, so a crash cannot separate them.
	voteTerm []byte
}

// used reports whether the group has any key, so it took part in something on this node.
func (s *stableStore) used() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.values) > 0
}

func (s *stableStore) has(key []byte) bool {
	_, err := s.Get(key)
	return err == nil
}

// unset deletes a key durably.
func (s *stableStore) unset(key []byte) error {
	err := s.db.change(func(b *bbolt.Bucket) error { return b.Delete(append(bytes.Clone(s.prefix), key...)) })
	if err != nil {
		return fmt.Errorf("write term or vote: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.values, string(key))
	return nil
}

// Get returns the value of key, or an error with the text "not found".
func (s *stableStore) Get(key []byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	v, ok := s.values[string(key)]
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

// storeVote records durably that the replica has voted for a candidate in a term.
func storeVote(s hraft.StableStore, term uint64, candidate NodeID) error {
	if err := s.SetUint64(lastVoteTerm, term); err != nil {
		return fmt.Errorf("store a vote: %w", err)
	}
	if err := s.Set(lastVoteCand, []byte(candidate.server())); err != nil {
		return fmt.Errorf("store a vote: %w", err)
	}
	return nil
}

func (s *stableStore) write(writes map[string][]byte) error {
	err := s.db.change(func(b *bbolt.Bucket) error {
		for k, v := range writes {
			if err := b.Put(append(bytes.Clone(s.prefix), k...), v); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("write term or vote: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.Copy(s.values, writes)
	return nil
}

// syncNames makes the entries of dir, and the entry of dir in its parent, durable. bbolt fsyncs a
// new file but not its directory. Without this a power cut could remove the whole file, and with it
// the node's votes or all topics.
func syncNames(dir string) error {
	for _, d := range []string{dir, filepath.Dir(filepath.Clean(dir))} {
		if err := (vfs.OS{}).SyncDir(d); err != nil {
			return fmt.Errorf("sync directory %s: %w", d, err)
		}
	}
	return nil
}
