package raft

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	hraft "github.com/hashicorp/raft"

	"balsa/log"
)

const (
	startSnapshot   = "start"   // the position from which this replica starts
	installSnapshot = "install" // the position for a follower that is behind the log start
)

// snapshotStore is the hraft.SnapshotStore of a partition. There are no snapshots of data, only
// positions:
//   - Until the library has started, it gets the saved position near the end of the log. So it does
//     not read the whole log at start.
//   - Later it gets the position at the log start. A leader sends that to a follower that is
//     behind, which then continues with ordinary entries.
type snapshotStore struct {
	plog    *log.Log
	state   *replicaState
	start   position // without the machine's state, which may be large
	started atomic.Bool
	// received is the encoded position that the leader has sent, until the library opens it.
	received []byte
	// reset empties the log and saves the received position, see Group.resetTo.
	reset func(position) error
}

// List returns the one snapshot that exists at this time, or none.
func (s *snapshotStore) List() ([]*hraft.SnapshotMeta, error) {
	if !s.started.Load() {
		return []*hraft.SnapshotMeta{s.meta(startSnapshot, s.start, 0)}, nil
	}
	if s.plog.FirstIndex() <= 1 {
		return nil, nil
	}
	p, body := s.install()
	return []*hraft.SnapshotMeta{s.meta(installSnapshot, p, len(body))}, nil
}

func (s *snapshotStore) meta(id string, p position, size int) *hraft.SnapshotMeta {
	return &hraft.SnapshotMeta{
		Version: hraft.SnapshotVersionMax, ID: id, Index: uint64(p.index), Term: uint64(p.term),
		Configuration: p.config, ConfigurationIndex: p.configIndex, Size: int64(size),
	}
}

// install returns the position before the first entry in the log, and its encoding.
func (s *snapshotStore) install() (position, []byte) {
	for {
		p := s.state.capture()
		p.index, p.term, p.baseOffset = s.plog.FirstIndex()-1, s.plog.PrevEpoch(), s.plog.FirstOffset()
		// Retention may have trimmed the log since the state was captured. The state then lacks the
		// trimmed entries, so capture it again.
		if s.plog.FirstIndex()-1 == p.index && p.machineIndex >= p.index {
			return p, p.encode()
		}
	}
}

// Open returns the position for a follower, or the position that was just received.
func (s *snapshotStore) Open(id string) (*hraft.SnapshotMeta, io.ReadCloser, error) {
	switch id {
	case installSnapshot:
		p, body := s.install()
		return s.meta(installSnapshot, p, len(body)), io.NopCloser(bytes.NewReader(body)), nil
	case startSnapshot:
		if body := s.received; body != nil {
			s.received = nil
			return s.meta(startSnapshot, s.start, len(body)), io.NopCloser(bytes.NewReader(body)), nil
		}
	}
	return nil, nil, fmt.Errorf("no snapshot %q", id)
}

// Create returns a sink for a position that the leader sends.
func (s *snapshotStore) Create(_ hraft.SnapshotVersion, index, term uint64, c hraft.Configuration, configIndex uint64,
	_ hraft.Transport,
) (hraft.SnapshotSink, error) {
	return &positionSink{store: s, index: index, term: term, config: c, configIndex: configIndex}, nil
}

// positionSink receives a position. Close resets the log to it.
type positionSink struct {
	bytes.Buffer
	store       *snapshotStore
	index, term uint64
	config      hraft.Configuration
	configIndex uint64
}

// ID returns the name by which Open finds the received position.
func (k *positionSink) ID() string { return startSnapshot }

// Cancel does nothing: only Close has an effect.
func (k *positionSink) Cancel() error { return nil }

// Close resets the log to the received position, durably.
func (k *positionSink) Close() error {
	p, err := decodePosition(k.Bytes())
	if err != nil {
		return err
	}
	if uint64(p.index) != k.index || uint64(p.term) != k.term {
		return errors.New("the received position is not the announced one")
	}
	p.config, p.configIndex = k.config, k.configIndex
	if err := k.store.reset(p); err != nil {
		return fmt.Errorf("reset log to index %d: %w", p.index, err)
	}
	k.store.received, p.machine = p.encode(), nil
	k.store.start = p
	return nil
}
