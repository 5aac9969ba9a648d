package raft

import (
	"reflect"
	"strings"
	"sync"
	"testing"

	hraft "github.com/hashicorp/raft"
)

type futureWithoutShutdown struct{ err error }

func (f *futureWithoutShutdown) Error() error { return f.err }

func TestCheckLibrary(t *testing.T) {
	if err := checkLibrary(reflect.TypeFor[hraft.Raft]()); err != nil {
		t.Fatal(err)
	}
	// library returns a struct with the needed fields, of which one is changed or missing.
	library := func(changed string, to reflect.Type) reflect.Type {
		proposals, _ := reflect.TypeFor[hraft.Raft]().FieldByName("applyCh")
		types := libraryFields()
		types["applyCh"] = proposals.Type
		types[changed] = to
		var fields []reflect.StructField
		for name, typ := range types {
			if typ != nil {
				fields = append(fields, reflect.StructField{Name: name, Type: typ, PkgPath: "raft"})
			}
		}
		return reflect.StructOf(fields)
	}
	for missing, typ := range map[string]reflect.Type{
		"lastLogTerm":  library("lastLogTerm", nil),
		"lastLogIndex": library("lastLogIndex", reflect.TypeFor[int64]()),
		"lastLock":     library("lastLock", reflect.TypeFor[sync.RWMutex]()),
		"applyCh":      library("applyCh", reflect.TypeFor[chan int]()),
		"ShutdownCh":   library("applyCh", reflect.TypeFor[chan *futureWithoutShutdown]()),
	} {
		if err := checkLibrary(typ); err == nil || !strings.Contains(err.Error(), missing) {
			t.Errorf("a library without %s: got %v", missing, err)
		}
	}
}
