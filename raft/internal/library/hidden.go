package library

import (
	"errors"
	"reflect"
	"strconv"
	"sync"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/invariant"
)

// The library's keys in a hraft.StableStore.
const (
	CurrentTermKey       = "CurrentTerm"
	LastVoteTermKey      = "LastVoteTerm"
	LastVoteCandidateKey = "LastVoteCand"
)

// ErrNotFound is the error of a hraft.StableStore for a missing key. The library compares its text.
var ErrNotFound = errors.New("not found")

// LastEntry returns the entry that the library compares in an election: the last one of the log or of
// the snapshot. It is slow, because only Stats has the term.
func LastEntry(r *hraft.Raft) (index, term uint64) {
	stats := r.Stats()
	number := func(name string) uint64 {
		n, _ := strconv.ParseUint(stats[name], 10, 64) // the library has formatted it
		return n
	}
	if snapshot := number("last_snapshot_index"); snapshot > number("last_log_index") {
		return snapshot, number("last_snapshot_term")
	}
	return number("last_log_index"), number("last_log_term")
}

// SetLastEntry sets the library's cache of the log's last entry. No method does that, and the library
// does not ask the log store again.
func SetLastEntry(r *hraft.Raft, index, term uint64) {
	mu := Field[sync.Mutex](r, "lastLock")
	mu.Lock()
	defer mu.Unlock()
	*Field[uint64](r, "lastLogIndex"), *Field[uint64](r, "lastLogTerm") = index, term
}

// Field returns the address of an unexported field of the library. Check has checked those that this
// package uses. Other callers are tests.
func Field[T any](r *hraft.Raft, name string) *T {
	f := reflect.ValueOf(r).Elem().FieldByName(name)
	invariant.Check(f.IsValid() && f.Type() == reflect.TypeFor[T](),
		"hashicorp/raft has no field %s of the expected type", name)
	return (*T)(f.Addr().UnsafePointer())
}

// EndWith makes a future fail with hraft.ErrRaftShutdown once stopped is closed. The library has a field
// for this, but sets it only in futures for its own use. EndWith returns false for a future that has
// failed at once.
func EndWith(f hraft.Future, stopped chan struct{}) bool {
	field := shutdownChannel(f)
	if field.CanSet() {
		field.Set(reflect.ValueOf(stopped))
	}
	return field.CanSet()
}

// shutdownChannel returns the exported field ShutdownCh of a future, whose type is not exported.
// The result is the zero Value for a future that has failed at once.
func shutdownChannel(f hraft.Future) reflect.Value {
	v := reflect.Indirect(reflect.ValueOf(f))
	// FieldByName allocates if it searches embedded structs.
	for v.NumField() > 0 && v.Field(0).Kind() == reflect.Struct {
		v = v.Field(0)
	}
	return v.FieldByName("ShutdownCh")
}
