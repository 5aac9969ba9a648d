package library

import (
	"cmp"
	"fmt"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	hraft "github.com/hashicorp/raft"
)

// Module is the path of the library's module.
const Module = "github.com/hashicorp/raft"

// knownVersions have passed the tests of this package, the oldest first.
func knownVersions() []string { return []string{"v1.8.0"} }

// Check returns an error if the program was built with a library that balsa must not use. A program
// that embeds balsa gets the latest version that any of its modules requires.
func Check() error {
	info, _ := debug.ReadBuildInfo()
	return cmp.Or(checkVersion(info), checkFields(reflect.TypeFor[hraft.Raft]()))
}

// checkVersion refuses only a version that it can name. Some builds, such as Bazel's, record none, and
// their authors could do nothing about the error. info may be nil.
func checkVersion(info *debug.BuildInfo) error {
	version, known := builtVersion(info), knownVersions()
	if !strings.HasPrefix(version, "v") || slices.Contains(known, version) {
		return nil
	}
	return fmt.Errorf("this program was built with %s %s, but balsa's replication is known to be safe only with %s: %s",
		Module, version, strings.Join(known, " or "), remedy())
}

// builtVersion returns the library's version in a program, or "". A fork or a folder counts as the
// version that it replaces, because its own number says nothing.
func builtVersion(info *debug.BuildInfo) string {
	if info == nil {
		return ""
	}
	for _, m := range info.Deps {
		switch {
		case m.Path != Module:
		case m.Replace != nil && m.Replace.Path == Module:
			return m.Replace.Version
		default:
			return m.Version
		}
	}
	return ""
}

func remedy() string {
	known := knownVersions()
	return fmt.Sprintf("add `replace %[1]s => %[1]s %s` to the program's go.mod", Module, known[len(known)-1])
}

// libraryFields are the unexported fields of hraft.Raft that SetLastEntry needs, with their types.
func libraryFields() map[string]reflect.Type {
	return map[string]reflect.Type{
		"lastLock":     reflect.TypeFor[sync.Mutex](),
		"lastLogIndex": reflect.TypeFor[uint64](),
		"lastLogTerm":  reflect.TypeFor[uint64](),
	}
}

// checkFields returns an error if hashicorp/raft lacks something that this package reaches by
// reflection. A build without a version, or with a fork, would otherwise find out in its first
// failover or shutdown. library is the type hraft.Raft.
func checkFields(library reflect.Type) error {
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
	return fmt.Errorf("this program was built with a version of %s that has no field %s "+
		"of the type that balsa needs: %s", Module, field, remedy())
}
