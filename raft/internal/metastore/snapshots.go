//nolint:forbidigo // the library keeps these files outside log/vfs
package metastore

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json/v2"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/diskerr"
	"balsa/log/vfs"
	"balsa/raft/internal/boltfile"
	"balsa/raft/internal/library"
)

const (
	// snapshotsDir has a folder for each snapshot, in the format of hraft.FileSnapshotStore.
	snapshotsDir = "snapshots"
	// retainedSnapshots is how many metadata snapshots stay on disk.
	retainedSnapshots = 2
)

// storedSnapshot is a snapshot of the metadata. It is immutable.
type storedSnapshot struct {
	hraft.SnapshotMeta
	state  []byte
	damage error // if it is set, only ID, Term and Index are valid: they are from the folder's name
}

// readSnapshots returns the snapshots in a directory, the latest first. The library's List
// would skip a damaged one.
func readSnapshots(dir string, check checker) ([]*storedSnapshot, error) {
	names, err := os.ReadDir(filepath.Join(dir, snapshotsDir))
	if diskerr.IsUnreadable(err) {
		return nil, describeFile(filepath.Join(dir, snapshotsDir), boltfile.Damagef("%s", err.Error()))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list metadata snapshots: %w", err)
	}
	var all []*storedSnapshot
	for _, name := range names {
		s, created := &storedSnapshot{SnapshotMeta: hraft.SnapshotMeta{ID: name.Name()}}, int64(0)
		_, _ = fmt.Sscanf(s.ID, "%d-%d-%d", &s.Term, &s.Index, &created) // the next line checks the result
		if s.ID != fmt.Sprintf("%d-%d-%d", s.Term, s.Index, created) {
			continue // unfinished, or not the library's
		}
		path := filepath.Join(dir, snapshotsDir, s.ID)
		if err := s.readFolder(path, check); errors.Is(err, boltfile.ErrDamaged) {
			s.damage = describeFile(path, err)
		} else if err != nil {
			return nil, describeFile(path, err)
		}
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b *storedSnapshot) int {
		return cmp.Or(cmp.Compare(b.Term, a.Term), cmp.Compare(b.Index, a.Index), strings.Compare(b.ID, a.ID))
	})
	return all, nil
}

// readFolder verifies a snapshot. Its description has no checksum, but repeats the folder's name and the voters.
func (s *storedSnapshot) readFolder(path string, check checker) error {
	description, err := os.ReadFile(filepath.Join(path, "meta.json"))
	var state []byte
	if err == nil {
		state, err = os.ReadFile(filepath.Join(path, "state.bin"))
	}
	if errors.Is(err, fs.ErrNotExist) || diskerr.IsUnreadable(err) {
		return boltfile.Damagef("%s", err.Error())
	}
	if err != nil {
		return err
	}
	var meta struct {
		hraft.SnapshotMeta
		CRC []byte
	}
	err = json.Unmarshal(description, &meta, json.MatchCaseInsensitiveNames(true)) // as the library reads it
	if err != nil || meta.Version != hraft.SnapshotVersionMax || meta.ID != s.ID ||
		meta.Term != s.Term || meta.Index != s.Index || meta.ConfigurationIndex > s.Index ||
		checkMembers(meta.Configuration) != nil || !repeatsVoters(&meta.SnapshotMeta) {
		return boltfile.Damagef("its meta.json is malformed")
	}
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	sum.Write(state)
	if meta.Size != int64(len(state)) || !bytes.Equal(meta.CRC, sum.Sum(nil)) || check.payload(state) != nil {
		return boltfile.Damagef("the checksum of its state.bin does not match")
	}
	s.SnapshotMeta, s.state = meta.SnapshotMeta, state
	return nil
}

func repeatsVoters(meta *hraft.SnapshotMeta) bool {
	var voters, repeated []string
	for _, s := range meta.Configuration.Servers {
		if s.Suffrage == hraft.Voter {
			voters = append(voters, string(s.Address))
		}
	}
	return decodeMsgpack(meta.Peers, &repeated) == nil && slices.Equal(voters, repeated)
}

// write stores the snapshot durably, and returns the name of its folder. The oldest snapshots are deleted.
func (s *storedSnapshot) write(dir string, logger *slog.Logger) (name string, err error) {
	files, err := hraft.NewFileSnapshotStoreWithLogger(dir, retainedSnapshots, library.NewLogger(logger))
	if err != nil {
		return "", fmt.Errorf("write a metadata snapshot: %w", err)
	}
	_, trans := hraft.NewInmemTransport("") // the library encodes the members with a transport
	sink, err := files.Create(hraft.SnapshotVersionMax, s.Index, s.Term, s.Configuration, s.ConfigurationIndex, trans)
	if err == nil {
		err = Snapshot(s.state).Persist(sink)
	}
	if err == nil { // the library syncs neither the names of the two files, nor that of snapshotsDir
		err = errors.Join(vfs.OS{}.SyncDir(filepath.Join(dir, snapshotsDir, sink.ID())), vfs.OS{}.SyncDir(dir))
	}
	if err != nil {
		return "", fmt.Errorf("write a metadata snapshot: %w", err)
	}
	return sink.ID(), nil
}

func removeSnapshot(dir, name string) error {
	return os.RemoveAll(filepath.Join(dir, snapshotsDir, name))
}

// scrubSnapshots writes the latest snapshot anew if its files are damaged, and deletes other damaged ones,
// which nothing needs. It returns the number of bytes that it has read. The caller holds s.io.
func (s *Store) scrubSnapshots() (n int64, err error) {
	if s.file.InPlace() != nil {
		return 0, nil // the node's test of its disk reports that
	}
	all, err := readSnapshots(s.dir, s.check)
	if err != nil {
		return 0, nil //nolint:nilerr // no proof of damage: the process may lack file descriptors
	}
	latest := s.snapshot
	intact := latest == nil
	for _, one := range all {
		n += one.Size
		intact = intact || one.damage == nil && one.Index == latest.Index &&
			one.ConfigurationIndex == latest.ConfigurationIndex && bytes.Equal(one.state, latest.state)
	}
	if !intact {
		if _, err := latest.write(s.dir, s.logger); err != nil {
			return n, fmt.Errorf("the latest snapshot in %s is damaged, and cannot be written anew: %w", s.dir, err)
		}
		s.logger.Warn("wrote a damaged snapshot anew from memory; check the disk", "dir", s.dir)
	}
	for _, one := range all {
		if one.damage != nil && removeSnapshot(s.dir, one.ID) == nil {
			s.logger.Warn("deleted a damaged snapshot, whose content the other files have", "err", one.damage)
		}
	}
	return n, nil
}

// List implements hraft.SnapshotStore.
func (s *Store) List() ([]*hraft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.snapshot != nil {
		return []*hraft.SnapshotMeta{new(s.snapshot.SnapshotMeta)}, nil
	}
	return nil, nil
}

// Open implements hraft.SnapshotStore.
func (s *Store) Open(id string) (*hraft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range []*storedSnapshot{s.snapshot, s.overtaken} {
		if one != nil && one.ID == id {
			return new(one.SnapshotMeta), io.NopCloser(bytes.NewReader(one.state)), nil
		}
	}
	return nil, nil, fmt.Errorf("metadata snapshot %s has been replaced", id)
}

// Create implements hraft.SnapshotStore.
func (s *Store) Create(version hraft.SnapshotVersion, index, term uint64, members hraft.Configuration,
	membersIndex uint64, _ hraft.Transport,
) (hraft.SnapshotSink, error) {
	return &snapshotSink{store: s, meta: hraft.SnapshotMeta{
		Version: version, ID: fmt.Sprintf("%d-%d", term, index), Index: index, Term: term,
		Configuration: members, ConfigurationIndex: membersIndex,
	}}, nil
}

// snapshotSink collects a snapshot in memory, and stores it when it is closed.
type snapshotSink struct {
	bytes.Buffer
	store *Store
	meta  hraft.SnapshotMeta
	ended bool
}

func (k *snapshotSink) ID() string { return k.meta.ID }

func (k *snapshotSink) Cancel() error {
	k.ended = true
	return nil
}

func (k *snapshotSink) Close() error {
	if k.ended {
		return nil
	}
	k.ended, k.meta.Size = true, int64(k.Len())
	s, next := k.store, &storedSnapshot{SnapshotMeta: k.meta, state: k.Bytes()}
	s.io.Lock()
	defer s.io.Unlock()
	overtaken := s.snapshot != nil && s.snapshot.Index > next.Index
	if s.rebuilding == nil && !overtaken {
		if _, err := next.write(s.dir, s.logger); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if overtaken {
		s.overtaken = next
	} else {
		s.snapshot, s.overtaken = next, nil
	}
	return nil
}

// Drop deletes the log and the snapshots in a directory, and leaves an empty log.
func Drop(dir string) error {
	if err := os.RemoveAll(filepath.Join(dir, snapshotsDir)); err != nil {
		return err
	}
	return errors.Join(os.Truncate(filepath.Join(dir, File), 0), vfs.OS{}.SyncDir(dir))
}

// Seed writes the files of a replica that begins with a snapshot at index.
func Seed(dir string, members hraft.Configuration, index uint64, state []byte) error {
	const term = 1
	store := New(dir, nil, slog.New(slog.DiscardHandler))
	store.values[string(currentTerm)] = binary.BigEndian.AppendUint64(nil, term)
	snapshot := storedSnapshot{state: state, SnapshotMeta: hraft.SnapshotMeta{
		Index: index, Term: term, Configuration: members, ConfigurationIndex: 1,
	}}
	_, err := snapshot.write(dir, store.logger)
	if err == nil {
		err = store.file.Replace(false)
	}
	if err != nil {
		return fmt.Errorf("seed metadata: %w", err)
	}
	return store.file.Close()
}

// Snapshot is the hraft.FSMSnapshot of an encoded state.
type Snapshot []byte

// Persist implements hraft.FSMSnapshot.
func (s Snapshot) Persist(sink hraft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release implements hraft.FSMSnapshot.
func (s Snapshot) Release() {}
