package raft

import "sync/atomic"

// storedEntries announces the appends to a replica's log. The zero value is ready.
type storedEntries struct {
	last atomic.Uint64 // the last entry after the latest change; 0 if there was none since the replica opened
	signal
}

func (s *storedEntries) set(last uint64) {
	s.last.Store(last)
	s.wake()
}
