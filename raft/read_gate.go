package raft

import (
	"sync"

	hraft "github.com/hashicorp/raft"
)

// readGate ends the library's reads of the log when a replica stops. Its zero value is open.
//
// A leader's library reads the oldest entry every ten seconds, in a goroutine that its Shutdown does
// not wait for (log.go, emitLogStoreMetrics). That read would keep a file open after the node has
// stopped. library.EndGauge ends that goroutine, but not in the metadata group.
type readGate struct {
	mu     sync.Mutex
	closed bool
	reads  sync.WaitGroup
}

// getLog reads an entry from logs. It returns ErrClosed once the gate is closed.
func (g *readGate) getLog(logs hraft.LogStore, index uint64, l *hraft.Log) error {
	g.mu.Lock()
	if g.closed {
		g.mu.Unlock()
		return ErrClosed
	}
	g.reads.Add(1)
	g.mu.Unlock()
	defer g.reads.Done()
	return logs.GetLog(index, l)
}

// close refuses new reads and waits for those in progress.
func (g *readGate) close() {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	g.reads.Wait()
}
