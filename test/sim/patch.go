package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"balsa/test/internal/check"
)

// patch is a file in test/sim/undone. It plants a fault, and its header names the checks that must
// find the fault. README.md describes the header.
type patch struct {
	path       string
	about      string       // the first line
	promises   []string     // quoted from docs/reliability.md
	violations []check.Kind // that the plan in planFile must show
	tests      []namedTest  // that must fail
	files      []string     // that the patch changes
}

type namedTest struct{ pkg, name string }

func (p *patch) name() string { return strings.TrimSuffix(filepath.Base(p.path), ".patch") }

func (p *patch) planFile() string { return strings.TrimSuffix(p.path, ".patch") + ".json" }

// readPatches reads the patches whose names match a pattern. root must be an absolute path.
func readPatches(root, pattern string) ([]*patch, error) {
	paths, err := filepath.Glob(filepath.Join(root, "test/sim/undone", pattern+".patch"))
	if err != nil || len(paths) == 0 {
		return nil, fmt.Errorf("test/sim/undone has no patch %s.patch", pattern)
	}
	patches := make([]*patch, len(paths))
	for i, path := range paths {
		if patches[i], err = readPatch(path); err != nil {
			return nil, err
		}
	}
	return patches, nil
}

var patchField = regexp.MustCompile(`(?m)^(Promise: |Violation: |Test: |\+\+\+ b/)(.+)$`)

func readPatch(path string) (*patch, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	p := &patch{path: path}
	p.about, _, _ = strings.Cut(string(text), "\n")
	for _, match := range patchField.FindAllStringSubmatch(string(text), -1) {
		switch value := match[2]; match[1] {
		case "Promise: ":
			p.promises = append(p.promises, value)
		case "Violation: ":
			p.violations = append(p.violations, check.Kind(value))
		case "Test: ":
			words := strings.Fields(value)
			if len(words) != 2 {
				return nil, fmt.Errorf("%s: %q: want a package and the name of a test", path, match[0])
			}
			p.tests = append(p.tests, namedTest{pkg: words[0], name: words[1]})
		default:
			p.files = append(p.files, value)
		}
	}
	if len(p.violations)+len(p.tests) == 0 {
		return nil, fmt.Errorf("%s names no check: add a Violation or a Test to its header", path)
	}
	return p, nil
}

// apply returns the new contents of the patched files, by their absolute paths. The module at root
// stays as it is.
func (p *patch) apply(root, scratch string) (map[string]string, error) {
	dir, err := os.MkdirTemp(scratch, "patched")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	paths := map[string]string{}
	for _, file := range p.files {
		if paths[file], err = locate(root, scratch, file); err != nil {
			return nil, err
		}
		source, err := os.ReadFile(paths[file])
		copied := filepath.Join(dir, file)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(copied), 0o700), os.WriteFile(copied, source, 0o600))
		if err != nil {
			return nil, err
		}
	}
	if _, err := command(dir, "git", "apply", p.path); err != nil {
		return nil, err
	}
	changed := map[string]string{}
	for _, file := range p.files {
		content, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil {
			return nil, err
		}
		changed[paths[file]] = string(content)
	}
	return changed, nil
}
