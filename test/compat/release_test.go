//go:build compat

package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"balsa/test/harness"
	"balsa/test/internal/releases"
)

// release is a version that people use.
type release struct {
	commit string
	source string // its files
	binary string
}

// released returns the commits in the file releases, the oldest first.
func released(t *testing.T) []string {
	t.Helper()
	commits, err := releases.Commits()
	if err != nil {
		t.Fatal(err)
	}
	return commits
}

// forEachRelease runs a test for every line of the file releases, beside the other tests.
func forEachRelease(t *testing.T, test func(t *testing.T, r release)) {
	t.Helper()
	t.Parallel()
	for _, commit := range released(t) {
		t.Run(commit, func(t *testing.T) { test(t, build(t, commit)) })
	}
}

// built has the releases that were compiled, by commit. building guards it.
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

// build takes a commit's files out of the repository and compiles them, once.
func build(t *testing.T, commit string) release {
	t.Helper()
	building.Lock()
	defer building.Unlock()
	if r, ok := built[commit]; ok {
		return r
	}
	source, binary, err := releases.Build(commit, builds)
	if err != nil {
		t.Fatal(err)
	}
	r := release{commit: commit, source: source, binary: binary}
	built[commit] = r
	return r
}

// first says whether this is the first release, which has neither users nor TLS.
func (r release) first(t *testing.T) bool {
	t.Helper()
	return r.commit == released(t)[0]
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
