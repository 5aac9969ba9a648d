//go:build compat

package compat

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"balsa/internal/testenv"
	"balsa/test/harness"
	"balsa/test/internal/releases"
)

var onlyLast = flag.Bool("last", false, "try only the last release, and build no other")

// The first releases with a feature.
const (
	withArchive = "0.3"
	withLeases  = "0.4" // of the archive
	withAMQP    = "0.4"
)

// release is a version that people use.
type release struct {
	version string
	binary  string
}

// released returns the lines of the file releases, the oldest first.
func released(t *testing.T) []releases.Release {
	t.Helper()
	all, err := releases.List()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// position returns the index of a version among the releases.
func position(t *testing.T, version string) int {
	t.Helper()
	i := slices.IndexFunc(released(t), func(r releases.Release) bool { return r.Version == version })
	if i < 0 {
		t.Fatalf("the file releases lacks version %s", version)
	}
	return i
}

// triedSince returns the releases to try, from a version on. With -last that is only the last one.
func triedSince(t *testing.T, version string) []releases.Release {
	t.Helper()
	all := released(t)[position(t, version):]
	if *onlyLast {
		return all[len(all)-1:]
	}
	return all
}

// forEachRelease runs a test for every release to try, beside the other tests.
func forEachRelease(t *testing.T, test func(t *testing.T, r release)) {
	t.Helper()
	forEachReleaseSince(t, released(t)[0].Version, test)
}

// forEachReleaseSince is forEachRelease without the releases before a version.
func forEachReleaseSince(t *testing.T, version string, test func(t *testing.T, r release)) {
	t.Helper()
	t.Parallel()
	for _, r := range triedSince(t, version) {
		t.Run(r.Version, func(t *testing.T) { test(t, build(t, r.Version)) })
	}
}

// withLastRelease runs a test of a mixed cluster or of a program. Older releases have no such promise.
func withLastRelease(t *testing.T, test func(t *testing.T, r release)) {
	t.Helper()
	forEachReleaseSince(t, lastVersion(t), test)
}

func lastVersion(t *testing.T) string {
	t.Helper()
	all := released(t)
	return all[len(all)-1].Version
}

// built has the releases that were compiled, by version. building guards it.
var (
	building sync.Mutex
	built    = map[string]release{}
)

// builds is the directory of the compiled releases.
var builds string

func TestMain(m *testing.M) {
	var err error
	if builds, err = os.MkdirTemp("", "balsa-releases-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(builds)
	m.Run()
}

// build takes a release's files out of the repository and compiles them, once. With -last it skips
// a test that needs an older release.
func build(t *testing.T, version string) release {
	t.Helper()
	all, i := released(t), position(t, version)
	if *onlyLast && i < len(all)-1 {
		testenv.Skip(t, "-last leaves out release "+version)
	}
	building.Lock()
	defer building.Unlock()
	if r, ok := built[version]; ok {
		return r
	}
	binary, err := releases.Build(all[i].Commit, builds)
	if err != nil {
		t.Fatal(err)
	}
	r := release{version: version, binary: binary}
	built[version] = r
	return r
}

// first says whether this is the first release, which has neither users nor TLS.
func (r release) first(t *testing.T) bool {
	t.Helper()
	return r.version == released(t)[0].Version
}

// last says whether this is the last release, beside which a node of this version may run.
func (r release) last(t *testing.T) bool {
	t.Helper()
	return r.version == lastVersion(t)
}

// since says whether this release is the given version or a later one.
func (r release) since(t *testing.T, version string) bool {
	t.Helper()
	return position(t, r.version) >= position(t, version)
}

// current builds the version under test.
func current(t *testing.T) string {
	t.Helper()
	binary, err := harness.Build(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

// run returns what a program prints, and fails the test if the program does.
func run(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	out, err := attempt(t, dir, program, args...)
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", filepath.Base(program), strings.Join(args, " "), err, out)
	}
	return out
}

func attempt(t *testing.T, dir, program string, args ...string) (string, error) {
	t.Helper()
	command := exec.CommandContext(t.Context(), program, args...)
	command.Dir = dir
	var errs strings.Builder
	command.Stderr = &errs
	out, err := command.Output()
	if err != nil {
		return string(out) + errs.String(), err
	}
	return string(out), nil
}
