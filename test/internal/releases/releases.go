// Package releases builds the released versions of balsa from the repository's history.
package releases

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"balsa/test/harness"
)

// Release is a line of test/compat/releases.
type Release struct{ Commit, Version string }

// List returns the releases, the oldest first.
func List() (all []Release, err error) {
	root, err := harness.Root()
	if err != nil {
		return nil, err
	}
	list, err := os.ReadFile(filepath.Join(root, "test/compat/releases"))
	for line := range strings.Lines(string(list)) {
		commit, version, _ := strings.Cut(strings.TrimSpace(line), " ")
		if commit != "" && !strings.HasPrefix(commit, "#") {
			all = append(all, Release{commit, version})
		}
	}
	return all, err
}

// Build takes a commit's files out of the repository, and compiles them. The binary is in dir.
func Build(commit, dir string) (binary string, err error) {
	root, err := harness.Root()
	if err != nil {
		return "", err
	}
	source := filepath.Join(dir, commit)
	binary = filepath.Join(dir, commit+".bin", "balsa")
	for _, argv := range [][]string{
		{"git", "-C", root, "archive", "--prefix", commit + "/", "-o", source + ".tar", commit},
		{"tar", "-C", dir, "-xf", source + ".tar"},
		// With -trimpath, Go's cache has the packages although dir is new each time.
		{"env", "CGO_ENABLED=0", "go", "build", "-C", source, "-trimpath", "-o", binary, "./cmd/balsa"},
	} {
		if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("build %s, which needs a clone with its history: %w\n%s", commit, err, out)
		}
	}
	return binary, nil
}
