package raft

import "balsa/raft/internal/library"

// correctLastEntry tells the library where the log ends after entries were removed. It must run on
// the library's main goroutine, so that no request sees the old value.
//
// The library caches the index and term of the last entry, and updates them only after a successful
// append. It forgets that when a snapshot resets the log (raft.go, installSnapshot), and when the
// replacements of removed entries cannot be stored (appendEntries). It would then refuse the
// leader's entries or confirm entries that are gone. It would also vote, start an election and
// number its own entries by a log that no longer exists.
//
// The transport has such a cache too.
func (g *Group) correctLastEntry() {
	index, term := uint64(g.plog.LastIndex()), uint64(g.plog.LastEpoch())
	g.trans.stored.set(index)
	library.SetLastEntry(g.trans.started.Load(), index, term) // requests reach only a started library
}
