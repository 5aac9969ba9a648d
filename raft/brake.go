package raft

import (
	"errors"
	"io"
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"
)

const (
	// freeFailures is how many failures in a second a brake lets pass without a pause.
	freeFailures = 16
	// brakePause is the pause after each further failure.
	brakePause = 10 * time.Millisecond
)

// brake slows down failures that the library repeats without a pause. Its zero value is ready.
//
// During a leadership transfer the library starts to replicate again and again until the target has
// all entries (raft.go, leadershipTransfer). Only its main goroutine ends that loop, and may itself
// wait for the disk. These failures have no pause in the library (replication.go, replicateTo):
//
//   - An entry cannot be read, see brakedLogs.
//   - A snapshot cannot be found or opened, see brakedSnapshots.
//   - A request fails after the shutdown has begun, see groupTransport.brakeIfClosed.
//
// The first failures are free, so that a replica stops without delay.
type brake struct {
	mu       sync.Mutex
	since    time.Time // when the counted second began
	failures int
}

// failed counts a failure, and pauses if there were many.
func (b *brake) failed() {
	b.mu.Lock()
	if now := time.Now(); now.Sub(b.since) >= time.Second {
		b.since, b.failures = now, 0
	}
	b.failures++
	many := b.failures > freeFailures
	b.mu.Unlock()
	if many {
		time.Sleep(brakePause) // the group's context may have ended
	}
}

// brakeIfClosed returns the result of a request to a follower. It brakes a failure once the group
// has ended. Until then the library pauses by itself.
func (t *groupTransport) brakeIfClosed(err error) error {
	if err != nil && t.ctx.Err() != nil {
		t.brake.failed()
	}
	return err
}

// brakedLogs is a log store whose failed reads pass a brake. All reads fail once gate is closed.
type brakedLogs struct {
	hraft.LogStore
	gate  *readGate
	brake *brake
}

// GetLog implements hraft.LogStore. A missing entry is no failure: the library sends a snapshot.
func (s brakedLogs) GetLog(index uint64, l *hraft.Log) error {
	err := s.gate.getLog(s.LogStore, index, l)
	if err != nil && !errors.Is(err, hraft.ErrLogNotFound) {
		s.brake.failed()
	}
	return err
}

// IsMonotonic implements hraft.MonotonicLogStore with the answer of the underlying store.
func (s brakedLogs) IsMonotonic() bool {
	m, ok := s.LogStore.(hraft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

// brakedSnapshots is a snapshot store whose failed reads pass a brake.
type brakedSnapshots struct {
	hraft.SnapshotStore
	brake *brake
}

// List implements hraft.SnapshotStore. An empty list counts as a failure.
func (s brakedSnapshots) List() ([]*hraft.SnapshotMeta, error) {
	list, err := s.SnapshotStore.List()
	if err != nil || len(list) == 0 {
		s.brake.failed()
	}
	return list, err
}

// Open implements hraft.SnapshotStore.
func (s brakedSnapshots) Open(id string) (*hraft.SnapshotMeta, io.ReadCloser, error) {
	meta, data, err := s.SnapshotStore.Open(id)
	if err != nil {
		s.brake.failed()
	}
	return meta, data, err
}
