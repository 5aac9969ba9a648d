package library

import (
	"os"
	"reflect"
	"runtime/debug"
	"strings"
	"sync"
	"testing"

	hraft "github.com/hashicorp/raft"
)

type futureWithoutShutdown struct{ err error }

func (f *futureWithoutShutdown) Error() error { return f.err }

func TestCheckFields(t *testing.T) {
	if err := checkFields(reflect.TypeFor[hraft.Raft]()); err != nil {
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
		if err := checkFields(typ); err == nil || !strings.Contains(err.Error(), missing) {
			t.Errorf("a library without %s: got %v", missing, err)
		}
	}
}

func TestCheckVersion(t *testing.T) {
	known := knownVersions()[0]
	by := func(path, version string) *debug.Module { return &debug.Module{Path: path, Version: version} }
	for name, c := range map[string]struct {
		version string
		replace *debug.Module
		refused string
	}{
		"known":                      {version: known},
		"later":                      {"v1.99.0", nil, "v1.99.0"},
		"the remedy":                 {"v1.99.0", by(Module, known), ""},
		"replaced by an earlier one": {known, by(Module, "v1.7.3"), "v1.7.3"},
		"a fork":                     {known, by("fork", "v0.1.0"), ""},
		"a fork of a later one":      {"v1.99.0", by("fork", known), "v1.99.0"},
		"a folder":                   {known, by("../raft", "(devel)"), ""},
		"of a workspace":             {version: "(devel)"},
		"without a version":          {},
	} {
		library := &debug.Module{Path: Module, Version: c.version, Replace: c.replace}
		err := checkVersion(&debug.BuildInfo{Deps: []*debug.Module{by(Module+"-boltdb", "v2.0.0"), library}})
		if (err != nil) != (c.refused != "") {
			t.Errorf("%s: %v", name, err)
		}
		for _, part := range []string{c.refused, "only with " + known, "replace " + Module + " => "} {
			if err != nil && !strings.Contains(err.Error(), part) {
				t.Errorf("%s: %q lacks %q", name, err, part)
			}
		}
	}
	if err := checkVersion(nil); err != nil {
		t.Errorf("without build info: %v", err)
	}
}

// A test binary may record no versions, so Check would not notice.
func TestOwnVersionIsKnown(t *testing.T) {
	text, err := os.ReadFile("../../../go.mod")
	if known := knownVersions(); err != nil || !strings.Contains(string(text), Module+" "+known[len(known)-1]+"\n") {
		t.Errorf("go.mod does not require the last of %v (%v): follow the steps in ADR 2", known, err)
	}
}
