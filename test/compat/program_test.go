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
		for name, source := range map[string]string{"released": r.source, "now": root} {
			dir := t.TempDir()
			if err := os.CopyFS(dir, os.DirFS("testdata/program")); err != nil {
				t.Fatal(err)
			}
			// The module's own file cannot be called go.mod here, or it would not belong to balsa's
			// module.
			if err := os.Rename(filepath.Join(dir, "module"), filepath.Join(dir, "go.mod")); err != nil {
				t.Fatal(err)
			}
			sums, err := os.ReadFile(filepath.Join(source, "go.sum"))
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, "go.sum"), sums, 0o600); err != nil {
				t.Fatal(err)
			}
			run(t, dir, "go", "mod", "edit", "-replace", "balsa="+source)
			if out := run(t, dir, "env", "CGO_ENABLED=0", "go", "run", "-trimpath", "-mod=mod", tags, "."); out != "hello from a program\n" {
				t.Errorf("%s: the program printed %q", name, out)
			}
		}
	})
}
