package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// libraryFolder begins the name of a file of hashicorp/raft in a patch.
const (
	libraryFolder = "hashicorp/raft/"
	libraryModule = "github.com/hashicorp/raft"
)

// locate returns the absolute path of a file that a patch names. An overlay must not change the module
// cache, so the library gets a second name in scratch.
func locate(root, scratch, file string) (string, error) {
	name, inLibrary := strings.CutPrefix(file, libraryFolder)
	if !inLibrary {
		return filepath.Join(root, file), nil
	}
	source, err := command(root, "go", "list", "-m", "-f", "{{.Dir}}", libraryModule)
	if err != nil {
		return "", err
	}
	if err := os.Symlink(source, libraryLink(scratch)); err != nil && !os.IsExist(err) {
		return "", err
	}
	return filepath.Join(libraryLink(scratch), name), nil
}

func libraryLink(scratch string) string { return filepath.Join(scratch, "library") }

// libraryFlags returns the flags with which the go command takes the library by its second name, if
// changed has files of it. It writes to dir.
func (s *session) libraryFlags(dir string, changed map[string]string) (string, error) {
	for path := range changed {
		if filepath.Dir(path) != libraryLink(s.scratch) {
			continue
		}
		modules, modulesErr := os.ReadFile(filepath.Join(s.root, "go.mod"))
		sums, sumsErr := os.ReadFile(filepath.Join(s.root, "go.sum"))
		modules = append(modules, "\nreplace "+libraryModule+" => "+libraryLink(s.scratch)+"\n"...)
		file := filepath.Join(dir, "go.mod")
		return " '-modfile=" + file + "'", errors.Join(modulesErr, sumsErr, os.WriteFile(file, modules, 0o600),
			os.WriteFile(filepath.Join(dir, "go.sum"), sums, 0o600))
	}
	return "", nil
}
