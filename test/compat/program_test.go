//go:build compat

package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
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
			if out := run(t, dir, "env", "CGO_ENABLED=0", "go", "run", "-trimpath", "-mod=mod", "."); out != "hello from a program\n" {
				t.Errorf("%s: the program printed %q", name, out)
			}
		}
	})
}

// Everything that the released packages export is still there, with the same types, and no interface
// has a new method. The only differences that pass are those that a later release has as well: they
// cannot be undone without breaking the programs of that release.
func TestPackages(t *testing.T) {
	root, err := harness.Root()
	if err != nil {
		t.Fatal(err)
	}
	apidiff := func(dir string, args ...string) string {
		return run(t, dir, "go", append([]string{"tool", "-modfile=" + filepath.Join(root, "scripts/tools/go.mod"), "apidiff", "-m"}, args...)...)
	}
	export := func(source string) string {
		file := filepath.Join(t.TempDir(), "api")
		apidiff(source, "-w", file, ".")
		return file
	}
	differences := func(before, after string) []string {
		return slices.DeleteFunc(strings.Split(apidiff(root, "-incompatible", before, after), "\n"), func(line string) bool {
			forTests := strings.Contains(line, "./test/") || strings.Contains(line, "package balsa/test/")
			return forTests || !strings.HasPrefix(line, "- ")
		})
	}
	now, newest := export(root), ""
	for _, commit := range slices.Backward(released(t)) {
		api := export(build(t, commit).source)
		var settled []string
		if newest == "" {
			newest = api
		} else {
			settled = differences(api, newest)
		}
		for _, line := range differences(api, now) {
			if !slices.Contains(settled, line) {
				t.Errorf("programs for %s no longer compile: %s", commit, strings.TrimPrefix(line, "- "))
			}
		}
	}
}
