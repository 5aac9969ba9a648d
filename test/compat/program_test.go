//go:build compat

package compat

import (
	"os"
	"path/filepath"
	"testing"

	"balsa/test/harness"
)

// A program with all the Go names of the last release's manual compiles and runs in a module of its own.
func TestProgram(t *testing.T) {
	t.Parallel()
	root, err := harness.Root()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/program")); err != nil {
		t.Fatal(err)
	}
	makeModule(t, dir, root)
	if out := run(t, dir, "go", "run", "-mod=mod", "."); out != "hello from a program\n" {
		t.Errorf("the program printed %q", out)
	}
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
