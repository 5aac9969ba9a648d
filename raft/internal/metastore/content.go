package metastore

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	hraft "github.com/hashicorp/raft"

	"balsa/raft/internal/boltfile"
)

// The buckets of raft-boltdb.
const (
	logsBucket   = "logs"
	valuesBucket = "conf"
)

// content is all that a replica of the metadata stores. Its entries and byte slices are immutable.
type content struct {
	// entries are sealed, and in order. The library leaves a gap where it has installed a snapshot.
	entries  []*hraft.Log
	values   map[string][]byte // the term and the vote
	snapshot *storedSnapshot   // the latest; nil if there is none
}

// find returns the position of the first entry with at least the given index.
func (c *content) find(index uint64) (position int, found bool) {
	return slices.BinarySearchFunc(c.entries, index, func(l *hraft.Log, index uint64) int {
		return cmp.Compare(l.Index, index)
	})
}

// completeFrom returns the first entry from which the log has no gap, or 0 if it has no entries.
func (c *content) completeFrom() uint64 {
	for i, entry := range slices.Backward(c.entries) {
		if i == 0 || c.entries[i-1].Index+1 != entry.Index {
			return entry.Index
		}
	}
	return 0
}

// logReader verifies File while it is read.
type logReader struct {
	check    checker
	each     func(*hraft.Log) // gets the entries that are intact
	values   map[string][]byte
	last     hraft.Log // the last intact entry
	unsealed bool      // an entry or a value has no checksum
	// damage is that of the last damaged entry, and resumes the first intact entry after it, or 0.
	damage  error
	resumes uint64
}

func (r *logReader) visit(bucket string, key, value []byte) error {
	switch bucket {
	case logsBucket:
		err := r.entry(key, value)
		if errors.Is(err, ErrLaterRelease) {
			return err
		}
		if err != nil {
			r.damage, r.resumes = boltfile.Damagef("%w", err), 0
		}
		return nil
	case valuesBucket:
		return r.value(key, value)
	}
	return boltfile.Damagef("it has a bucket %.40q", bucket)
}

func (r *logReader) entry(key, value []byte) error {
	l := new(hraft.Log)
	if len(key) != 8 || decodeMsgpack(value, l) != nil || l.Index != binary.BigEndian.Uint64(key) {
		return fmt.Errorf("the entry after entry %d is malformed", r.last.Index)
	}
	var before uint64
	if r.last.Index+1 == l.Index {
		before = r.last.Term
	}
	if err := r.check.entry(l, before); err != nil {
		return err
	}
	r.last, r.resumes, r.unsealed = *l, cmp.Or(r.resumes, l.Index), r.unsealed || !isSealed(l)
	r.each(l)
	return nil
}

func (r *logReader) value(key, stored []byte) error {
	value, sealed := boltfile.Unseal(key, stored)
	if !sealed {
		isNumber := len(stored) == 8 && (bytes.Equal(key, currentTerm) || bytes.Equal(key, lastVoteTerm))
		isVote := bytes.Equal(key, lastVoteCand) && isNode(string(stored))
		if !isNumber && !isVote {
			return boltfile.Damagef("its value %.40q has a wrong checksum", key)
		}
		value, r.unsealed = stored, true
	}
	r.values[string(key)] = bytes.Clone(value)
	return nil
}

// checkTerm returns an error if the file has entries or a snapshot, but not the term that must precede them.
func (r *logReader) checkTerm(hasSnapshot bool) error {
	term := r.values[string(currentTerm)]
	if len(term) != 8 && (hasSnapshot || r.last.Index > 0) ||
		len(term) == 8 && r.unsealed && binary.BigEndian.Uint64(term) < r.last.Term {
		return boltfile.Damagef("it has lost its term")
	}
	return nil
}

// Stored is the verified content of the files.
type Stored struct {
	content
	empty    bool  // File is missing, or has no bytes
	unsealed bool  // an entry or a value in File has no checksum
	flaw     error // damage of File that has destroyed nothing that the replica needs
}

// IsBlank reports whether there are neither entries nor a snapshot.
func (s *Stored) IsBlank() bool { return len(s.entries) == 0 && s.snapshot == nil }

// Last returns the last index of the entries and the snapshot, or 0.
func (s *Stored) Last() (index uint64) {
	if s.snapshot != nil {
		index = s.snapshot.Index
	}
	if n := len(s.entries); n > 0 {
		index = max(index, s.entries[n-1].Index)
	}
	return index
}

// DescribeBlank returns the boltfile.ErrDamaged for blank files of a replica that has had content.
func (s *Store) DescribeBlank(stored *Stored) error {
	if stored.empty {
		return describeFile(s.file.Path, boltfile.ErrEmpty)
	}
	return describeFile(s.dir, boltfile.Damagef("it has neither entries nor a snapshot"))
}

// Read reads and verifies the files. It changes nothing. It returns boltfile.ErrDamaged if the replica may
// have forgotten its term, its vote or an entry.
//
// It also fails if the files are of another cluster than own, unless that is "". clusterOf returns the id that
// a snapshot or the payload of an entry gives the cluster, or "".
func (s *Store) Read(own string, clusterOf func(b []byte, isSnapshot bool) string) (*Stored, error) {
	stored, err := readFiles(s.dir, s.check)
	if err != nil {
		return nil, err
	}
	return stored, stored.checkOwn(s.dir, own, clusterOf)
}

func readFiles(dir string, check checker) (*Stored, error) {
	path, s := filepath.Join(dir, File), &Stored{}
	s.values = map[string][]byte{}
	snapshots, err := readSnapshots(dir, check)
	if err != nil {
		return nil, err
	}
	r := logReader{check: check, values: s.values, each: func(l *hraft.Log) {
		l.Extensions = entrySum(l)
		s.entries = append(s.entries, l)
	}}
	info, err := boltfile.Read(path, r.visit)
	if s.empty = errors.Is(err, boltfile.ErrEmpty); s.empty && len(snapshots) == 0 {
		return s, nil
	}
	if err == nil {
		err = r.checkTerm(len(snapshots) > 0)
	}
	if err != nil {
		return nil, describeFile(path, err)
	}
	var covered uint64
	if i := slices.IndexFunc(snapshots, func(one *storedSnapshot) bool { return one.damage == nil }); i >= 0 {
		s.snapshot, covered = snapshots[i], snapshots[i].Index
	}
	if r.damage != nil && (r.resumes == 0 || r.resumes > covered+1) {
		return nil, describeFile(path, r.damage)
	}
	s.unsealed, s.flaw = r.unsealed, cmp.Or(info.Flaw, r.damage)
	from := s.completeFrom()
	for _, lost := range snapshots {
		// The log can stand in for a later snapshot if it has the same last entry.
		i, found := s.find(lost.Index)
		standsIn := from <= covered+1 && found && s.entries[i].Term == lost.Term
		if lost.damage != nil && lost.Index > covered && !standsIn {
			return nil, lost.damage
		}
	}
	if from > covered+1 {
		return nil, describeFile(dir, boltfile.Damagef("no snapshot or entry has the changes before entry %d", from))
	}
	return s, nil
}

// describeFile puts the name of a file before an error about it.
func describeFile(path string, err error) error {
	if errors.Is(err, boltfile.ErrDamaged) {
		return fmt.Errorf("%s is %w", path, err)
	}
	return fmt.Errorf("read %s: %w", path, err)
}

// compare returns boltfile.ErrDamaged unless File has this content.
func (c *content) compare(check checker, read func(boltfile.Visit) (boltfile.Info, error)) error {
	n, same := 0, true
	r := logReader{check: check, values: map[string][]byte{}, each: func(l *hraft.Log) {
		same = same && n < len(c.entries) && bytes.Equal(c.entries[n].Extensions, entrySum(l))
		n++
	}}
	if _, err := read(r.visit); err != nil || r.damage != nil {
		return cmp.Or(err, r.damage)
	}
	if !same || n != len(c.entries) || !maps.EqualFunc(r.values, c.values, bytes.Equal) {
		return boltfile.Damagef("it differs from what this node has written")
	}
	return nil
}
