package metastore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"

	"github.com/hashicorp/go-msgpack/v2/codec"
	hraft "github.com/hashicorp/raft"

	"balsa/raft/internal/boltfile"
)

// bbolt has no checksums for its values, so the store adds its own. An entry has one in its Extensions. A term
// or a vote has one at the end of its value. Stored data without a checksum gets only a plausibility check.

// checker verifies the data of the metadata group.
type checker struct {
	payload func([]byte) error // MetadataMachine.Verify
}

// ErrLaterRelease marks intact data that this release cannot read.
var ErrLaterRelease = errors.New("a later release of balsa has written it: start that release")

func entrySum(l *hraft.Log) []byte {
	header := append(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, l.Index), l.Term), byte(l.Type))
	return binary.BigEndian.AppendUint32(nil, boltfile.Sum(header, l.Data))
}

// sealEntry returns a copy of an entry with its checksum.
func sealEntry(l *hraft.Log) *hraft.Log {
	sealed := *l
	sealed.Data, sealed.Extensions = bytes.Clone(l.Data), entrySum(l)
	return &sealed
}

func isSealed(l *hraft.Log) bool { return len(l.Extensions) == crc32.Size }

// entry returns an error if an entry is damaged. The library or the state machine would panic on most such
// entries. before is the term of the previous entry, or 0.
func (c checker) entry(l *hraft.Log, before uint64) (err error) {
	switch {
	case isSealed(l) && !bytes.Equal(l.Extensions, entrySum(l)):
		err = errors.New("its checksum does not match")
	case !isSealed(l) && l.Term < max(before, 1):
		err = fmt.Errorf("it has term %d after term %d", l.Term, before)
	case l.Type == hraft.LogCommand:
		err = c.payload(l.Data)
	case l.Type == hraft.LogConfiguration:
		err = checkEncodedMembers(l.Data)
	case (l.Type == hraft.LogNoop || l.Type == hraft.LogBarrier) && len(l.Data) == 0:
	case isSealed(l):
		err = ErrLaterRelease
	default:
		err = fmt.Errorf("it has type %d and %d bytes", l.Type, len(l.Data))
	}
	if err != nil {
		return fmt.Errorf("entry %d: %w", l.Index, err)
	}
	return nil
}

// msgpack is shared, because it caches its analysis of each type.
var msgpack codec.MsgpackHandle

// decodeMsgpack decodes a value that the libraries have encoded.
func decodeMsgpack(b []byte, into any) error {
	return codec.NewDecoder(bytes.NewReader(b), &msgpack).Decode(into)
}

func checkEncodedMembers(b []byte) error {
	var members hraft.Configuration
	if decodeMsgpack(b, &members) != nil || !bytes.Equal(b, hraft.EncodeConfiguration(members)) {
		return errors.New("its list of members is malformed")
	}
	return checkMembers(members)
}

// isNode reports whether s is a node's id, as package raft writes it.
func isNode(s string) bool {
	n, err := strconv.ParseInt(s, 10, 32)
	return err == nil && strconv.FormatInt(n, 10) == s
}

// checkMembers relies on each member having its id twice: the address is the id too.
func checkMembers(members hraft.Configuration) error {
	for _, s := range members.Servers {
		if known := s.Suffrage == hraft.Voter || s.Suffrage == hraft.Nonvoter; !known ||
			!isNode(string(s.ID)) || string(s.Address) != string(s.ID) {
			return fmt.Errorf("its member %.20q is malformed", s.ID)
		}
	}
	if !slices.ContainsFunc(members.Servers, func(s hraft.Server) bool { return s.Suffrage == hraft.Voter }) {
		return errors.New("it names no voter")
	}
	return nil
}

// CheckAppend returns an error if a leader's entries are damaged, or of a later release.
func (s *Store) CheckAppend(req *hraft.AppendEntriesRequest) error {
	for _, l := range req.Entries {
		if l.Term > req.Term {
			return fmt.Errorf("entry %d has a later term than its leader", l.Index)
		}
		if !isSealed(l) { // a leader sends from its store, which adds the checksums that its file lacks
			return fmt.Errorf("entry %d has no checksum", l.Index)
		}
		if err := s.check.entry(l, 0); err != nil {
			return err
		}
	}
	return nil
}

// CheckSnapshot is CheckAppend for a snapshot.
func (s *Store) CheckSnapshot(req *hraft.InstallSnapshotRequest, state []byte) error {
	err := errors.Join(checkEncodedMembers(req.Configuration), s.check.payload(state))
	if req.SnapshotVersion != hraft.SnapshotVersionMax || req.LastLogTerm > req.Term {
		err = errors.New("its version or term is wrong")
	}
	if err != nil {
		return fmt.Errorf("the snapshot: %w", err)
	}
	return nil
}
