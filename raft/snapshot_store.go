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
	p, body, err := s.install()
	if err != nil {
		return nil, err
	}
	return []*hraft.SnapshotMeta{s.meta(installSnapshot, p, len(body))}, nil
}

func (s *snapshotStore) meta(id string, p position, size int) *hraft.SnapshotMeta {
	return &hraft.SnapshotMeta{
		Version: hraft.SnapshotVersionMax, ID: id, Index: uint64(p.index), Term: uint64(p.term),
		Configuration: p.config, ConfigurationIndex: p.configIndex, Size: int64(size),
	}
}

// errRestoring means that the log has been reset to a position, and the state machine not yet.
var errRestoring = errors.New("the state machine is behind the log start")

// install returns the position before the first entry in the log, and its encoding.
//
// A deposed leader may still call it after the new leader has reset its log. It must not wait for
// the state machine then: a replica that stops never restores it.
func (s *snapshotStore) install() (position, []byte, error) {
	for {
		first := s.plog.FirstIndex()
		p := s.state.capture()
		p.index, p.term, p.baseOffset = first-1, s.plog.PrevEpoch(), s.plog.FirstOffset()
		switch {
		case s.plog.FirstIndex() != first:
			// Retention has trimmed the log meanwhile. The state may lack the trimmed entries.
		case p.machineIndex < p.index:
			return position{}, nil, errRestoring
		default:
			return p, p.encode(), nil
		}
	}
}

// Open returns the position for a follower, or the position that was just received.
func (s *snapshotStore) Open(id string) (*hraft.SnapshotMeta, io.ReadCloser, error) {
	switch id {
	case installSnapshot:
		p, body, err := s.install()
		if err != nil {
			return nil, nil, err
		}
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
