//go:build compat

package compat

import (
	"os"
	"path/filepath"
	"testing"

	"balsa/test/harness"
)

// A program that embeds the broker compiles against the released version and against this one, and
// does the same.
func TestPrograms(t *testing.T) {
	root, err := harness.Root()
	if err != nil {
		t.Fatal(err)
	}
	forEachRelease(t, func(t *testing.T, r release) {
		tags := "-tags="
		if r.first(t) {
			tags += "first"
		}
		// Inside the release's own module, the program needs no packages but those of its binary.
		dirs := map[string]string{"released": filepath.Join(r.source, "testdata", "program"), "now": t.TempDir()}
		for name, dir := range dirs {
			if err := os.CopyFS(dir, os.DirFS("testdata/program")); err != nil {
				t.Fatal(err)
			}
			mode := "-mod=readonly"
			if name == "now" {
				mode = "-mod=mod"
				makeModule(t, dir, root)
			}
			out := run(t, dir, "env", "CGO_ENABLED=0", "go", "run", "-trimpath", mode, tags, ".")
			if out != "hello from a program\n" {
				t.Errorf("%s: the program printed %q", name, out)
			}
		}
	})
}

// makeModule makes the program in dir a module of its own, which uses the balsa in root.
func makeModule(t *testing.T, dir, root string) {
	t.Helper()
	// The file cannot be called go.mod in testdata, or it would not belong to balsa's module.
	if err := os.Rename(filepath.Join(dir, "module"), filepath.Join(dir, "go.mod")); err != nil {
		t.Fatal(err)
	}
	sums, err := os.ReadFile(filepath.Join(root, "go.sum"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "go.sum"), sums, 0o600); err != nil {
		t.Fatal(err)
	}
	run(t, dir, "go", "mod", "edit", "-replace", "balsa="+root)
}
