package metastore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"

	hraft "github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"balsa/raft/internal/boltfile"
	"balsa/raft/internal/library"
)

// File is the name of the log in the directory.
const File = "raft.db"

var (
	currentTerm  = []byte(library.CurrentTermKey)
	lastVoteTerm = []byte(library.LastVoteTermKey)
	lastVoteCand = []byte(library.LastVoteCandidateKey)
)

// Store is the library's LogStore, StableStore and SnapshotStore in the metadata group.
//
// It verifies its files once, and then reads only from memory: the library panics if a read fails, and would
// send a damaged entry on. So damage to the files of a running replica costs nothing, because they are written
// anew. The caller bounds the memory.
//
// If the files are damaged at the start, the replica joins its group with an empty store, and writes nothing.
// The files stay as they are until a leader has admitted it, see Persist.
type Store struct {
	dir    string
	check  checker
	logger *slog.Logger

	io     sync.Mutex // serialises the changes, and guards file and closed
	file   boltfile.File[*raftboltdb.BoltStore]
	closed bool

	mu sync.Mutex // guards the fields below; changes hold io too
	content
	// overtaken was created after snapshot, but is older. The library opens it if it came from a leader.
	overtaken      *storedSnapshot
	rebuilding     error // the damage for which the content is only in memory
	snapshotDamage error // see scrubSnapshots
}

// New returns an empty store for a directory, and touches no file. verify returns an error if
// the payload of an entry, or a snapshot, is damaged. Call Read, and then Load, Bootstrap or BeginRebuild.
func New(dir string, verify func([]byte) error, logger *slog.Logger) *Store {
	check := checker{verify}
	s := &Store{dir: dir, check: check, logger: logger}
	s.values = map[string][]byte{}
	s.file.Path, s.file.Logger, s.file.Fill = filepath.Join(dir, File), logger, s.fill
	s.file.OpenDB = func(path string, options *bbolt.Options) (*raftboltdb.BoltStore, error) {
		return raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: options})
	}
	s.file.Compare = func(read func(boltfile.Visit) (boltfile.Info, error)) error { return s.compare(check, read) }
	return s
}

// Path returns that of the log's file.
func (s *Store) Path() string { return s.file.Path }

// Bootstrap founds a group. It is hraft.BootstrapCluster in one step, so a crash leaves all of it or nothing.
func (s *Store) Bootstrap(members hraft.Configuration) error {
	first := &hraft.Log{Index: 1, Term: 1, Type: hraft.LogConfiguration, Data: hraft.EncodeConfiguration(members)}
	s.entries = []*hraft.Log{sealEntry(first)}
	s.values[string(currentTerm)] = binary.BigEndian.AppendUint64(nil, 1)
	return s.file.Replace(false)
}

// BeginRebuild keeps the content only in memory until Persist, because the files have this damage.
func (s *Store) BeginRebuild(damage error) { s.rebuilding = damage }

// Load opens the files that Read has verified.
func (s *Store) Load(stored *Stored) error {
	s.content = stored.content
	switch {
	case stored.empty:
		return s.file.Replace(false)
	case stored.flaw != nil:
		s.logger.Warn("writing a damaged file anew, whose content is complete", "file", s.file.Path, "err", stored.flaw)
		return s.file.Replace(true)
	case stored.unsealed && s.file.Replace(false) == nil: // on a full disk the checksums can wait
		return nil
	}
	return s.file.Open()
}

func (s *Store) fill(db *raftboltdb.BoltStore) error {
	for key, value := range s.values {
		if err := db.Set([]byte(key), boltfile.Seal([]byte(key), value)); err != nil {
			return err
		}
	}
	if len(s.entries) == 0 {
		return nil
	}
	return db.StoreLogs(s.entries)
}

// Rebuilding returns the damage for which the content is only in memory, or nil.
func (s *Store) Rebuilding() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rebuilding
}

// DataBytes returns the size of the data in all entries.
func (s *Store) DataBytes() (n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.entries {
		n += int64(len(l.Data))
	}
	return n
}

// Persist replaces the damaged files by the content. A crash may leave a mixture of both, so mark is called
// first. It must mark the replica as a joiner, durably. The error is fs.ErrClosed after Close.
func (s *Store) Persist(mark func() error) error {
	s.io.Lock()
	defer s.io.Unlock()
	if s.rebuilding == nil {
		return nil
	}
	if s.closed {
		return fs.ErrClosed
	}
	previous, err := readSnapshots(s.dir, s.check)
	if err == nil {
		err = mark()
	}
	for _, one := range previous {
		if err == nil {
			err = removeSnapshot(s.dir, one.ID)
		}
	}
	if err == nil && s.snapshot != nil {
		_, err = s.snapshot.write(s.dir, s.logger)
	}
	if err == nil {
		err = s.file.Replace(true)
	}
	if err != nil {
		return fmt.Errorf("replace the damaged metadata: %w", err)
	}
	s.logger.Info("rebuilt the damaged metadata from the other nodes", "dir", s.dir)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rebuilding = nil
	return nil
}

// Scrub verifies the files, and writes damaged ones anew. It returns the number of bytes that it has read.
func (s *Store) Scrub() int64 {
	s.io.Lock()
	defer s.io.Unlock()
	if s.rebuilding != nil {
		return 0
	}
	inLog, _ := s.file.Scrub() // the file logs the error, and Damage returns it
	return inLog + s.noteSnapshots()
}

func (s *Store) noteSnapshots() int64 {
	n, err := s.scrubSnapshots()
	if err != nil && s.snapshotDamage == nil {
		s.logger.Error("a file is damaged; repair the disk before this node stops", "err", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.snapshotDamage = err
	return n
}

// Damage returns an error while the files are known to be damaged.
func (s *Store) Damage() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return errors.Join(s.rebuilding, s.snapshotDamage, s.file.Damage())
}

// Abandon closes a store whose replica could not start. Unlike Close, it repairs no snapshot.
func (s *Store) Abandon() error { return s.file.Close() }

// Close verifies the files once more, and closes them.
func (s *Store) Close() error {
	s.io.Lock()
	defer s.io.Unlock()
	if s.rebuilding == nil && !s.closed {
		s.noteSnapshots()
	}
	s.closed = true
	return s.file.Close()
}

// change writes to the file, and then calls apply, which changes the memory. keys is as in boltfile.File.Write.
func (s *Store) change(keys [][]byte, write func(*raftboltdb.BoltStore) error, apply func()) error {
	s.io.Lock()
	defer s.io.Unlock()
	if s.rebuilding == nil {
		if err := s.file.Write(keys, func() error { return write(s.file.DB) }); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	apply()
	return nil
}

// FirstIndex implements hraft.LogStore.
func (s *Store) FirstIndex() (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.entries) == 0 {
		return 0, nil
	}
	return s.entries[0].Index, nil
}

// LastIndex implements hraft.LogStore.
func (s *Store) LastIndex() (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.entries) == 0 {
		return 0, nil
	}
	return s.entries[len(s.entries)-1].Index, nil
}

// GetLog implements hraft.LogStore.
func (s *Store) GetLog(index uint64, l *hraft.Log) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	i, found := s.find(index)
	if !found {
		return hraft.ErrLogNotFound
	}
	*l = *s.entries[i]
	return nil
}

// StoreLog implements hraft.LogStore.
func (s *Store) StoreLog(l *hraft.Log) error { return s.StoreLogs([]*hraft.Log{l}) }

// StoreLogs implements hraft.LogStore.
func (s *Store) StoreLogs(logs []*hraft.Log) error {
	sealed, keys := make([]*hraft.Log, len(logs)), make([][]byte, len(logs))
	for i, l := range logs {
		sealed[i], keys[i] = sealEntry(l), binary.BigEndian.AppendUint64(nil, l.Index)
	}
	return s.change(keys, func(db *raftboltdb.BoltStore) error { return db.StoreLogs(sealed) }, func() {
		for _, l := range sealed {
			if i, found := s.find(l.Index); found {
				s.entries[i] = l
			} else {
				s.entries = slices.Insert(s.entries, i, l)
			}
		}
	})
}

// DeleteRange implements hraft.LogStore.
func (s *Store) DeleteRange(first, last uint64) error {
	return s.change(nil, func(db *raftboltdb.BoltStore) error { return db.DeleteRange(first, last) }, func() {
		s.entries = slices.DeleteFunc(s.entries, func(l *hraft.Log) bool { return first <= l.Index && l.Index <= last })
	})
}

// Get implements hraft.StableStore.
func (s *Store) Get(key []byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	value, ok := s.values[string(key)]
	if !ok {
		return nil, library.ErrNotFound
	}
	return value, nil
}

// Set implements hraft.StableStore.
func (s *Store) Set(key, value []byte) error {
	write := func(db *raftboltdb.BoltStore) error { return db.Set(key, boltfile.Seal(key, value)) }
	return s.change([][]byte{key}, write, func() { s.values[string(key)] = bytes.Clone(value) })
}

// GetUint64 implements hraft.StableStore.
func (s *Store) GetUint64(key []byte) (uint64, error) {
	value, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(value), nil
}

// SetUint64 implements hraft.StableStore.
func (s *Store) SetUint64(key []byte, value uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, value))
}
