package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
)

// Root returns the directory of balsa's module, also when the project's other modules call it. It
// asks the go command, because a binary that was built with -trimpath has no real paths.
func Root() (string, error) {
	out, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "balsa").Output()
	if err != nil {
		return "", fmt.Errorf("find the module balsa: %w", err)
	}
	return strings.TrimSpace(string(out)), nil
}

// Build compiles cmd/balsa into dir and returns the path of the binary. If the environment has
// BALSA_BINARY, it returns that instead.
func Build(dir string) (string, error) {
	if path := os.Getenv("BALSA_BINARY"); path != "" {
		return filepath.Abs(path)
	}
	return BuildPackage(dir, "balsa", "./cmd/balsa")
}

// building lets one build run at a time. Builds that run together each compile every package,
// while a later one finds the packages in Go's cache.
var building sync.Mutex

// BuildPackage compiles one of the module's programs into dir under name. It sets no compiler
// flags, so that Go's cache has the packages.
func BuildPackage(dir, name, pkg string) (string, error) {
	root, err := Root()
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, name)
	cmd := exec.Command("go", "build", "-ldflags=-w", "-o", path, pkg)
	cmd.Dir = root
	building.Lock()
	defer building.Unlock()
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", pkg, err, out)
	}
	return path, nil
}
