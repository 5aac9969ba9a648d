package raft

import (
	"fmt"
	"reflect"
	"sync"

	hraft "github.com/hashicorp/raft"
)

// libraryFields are the unexported fields of hraft.Raft that correctLastEntry needs, with their types.
func libraryFields() map[string]reflect.Type {
	return map[string]reflect.Type{
		"lastLock":     reflect.TypeFor[sync.Mutex](),
		"lastLogIndex": reflect.TypeFor[uint64](),
		"lastLogTerm":  reflect.TypeFor[uint64](),
	}
}

// checkLibrary returns an error if hashicorp/raft lacks something that this package reaches by
// reflection. A program that embeds balsa may be built with a newer version of the library, and
// would otherwise find out in its first failover or shutdown. library is the type hraft.Raft.
func checkLibrary(library reflect.Type) error {
	for name, want := range libraryFields() {
		if f, ok := library.FieldByName(name); !ok || f.Type != want {
			return wrongLibrary("Raft." + name)
		}
	}
	// The type of the futures is not exported, but it is that of the library's channel for proposals.
	proposals, ok := library.FieldByName("applyCh")
	if !ok || proposals.Type.Kind() != reflect.Chan || proposals.Type.Elem().Kind() != reflect.Pointer {
		return wrongLibrary("Raft.applyCh")
	}
	future, _ := reflect.TypeAssert[hraft.Future](reflect.New(proposals.Type.Elem().Elem()))
	if future == nil {
		return wrongLibrary("Raft.applyCh")
	}
	if f := shutdownChannel(future); !f.CanSet() || f.Type() != reflect.TypeFor[chan struct{}]() {
		return wrongLibrary("ShutdownCh")
	}
	return nil
}

func wrongLibrary(field string) error {
	return fmt.Errorf("this program was built with a version of github.com/hashicorp/raft that has no field %s "+
		"of the type that balsa needs: use the version in balsa's go.mod, with a replace directive if necessary", field)
}
