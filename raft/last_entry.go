package raft

import (
	"reflect"
	"sync"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/invariant"
)

// correctLastEntry tells the library where the log ends after entries were removed. It must run on
// the library's main goroutine, so that no request sees the old value.
//
// The library caches the index and term of the last entry, and updates them only after a successful
// append. It forgets that when a snapshot resets the log (raft.go, installSnapshot), and when the
// replacements of removed entries cannot be stored (appendEntries). It would then refuse the
// leader's entries or confirm entries that are gone. It would also vote, start an election and
// number its own entries by a log that no longer exists.
//
// No method sets the cache, and the library does not ask the log store for its last entry. So the
// fields are set by reflection. The transport has such a cache too.
func (g *Group) correctLastEntry() {
	r := g.trans.started.Load() // requests reach only a started library
	mu := libraryField[sync.Mutex](r, "lastLock")
	index, term := uint64(g.plog.LastIndex()), uint64(g.plog.LastEpoch())
	g.trans.stored.set(index)
	mu.Lock()
	defer mu.Unlock()
	*libraryField[uint64](r, "lastLogIndex"), *libraryField[uint64](r, "lastLogTerm") = index, term
}

// libraryField returns the address of an unexported field of the library. NewHost has checked those
// in libraryFields.
func libraryField[T any](r *hraft.Raft, name string) *T {
	f := reflect.ValueOf(r).Elem().FieldByName(name)
	invariant.Check(f.IsValid() && f.Type() == reflect.TypeFor[T](), "hashicorp/raft has no field %s of the expected type", name)
	return (*T)(f.Addr().UnsafePointer())
}
