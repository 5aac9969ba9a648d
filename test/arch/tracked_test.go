package arch

import (
	"bytes"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"balsa/internal/testenv"
)

// maxBinaryBytes leaves room for a screenshot or a font. Each clone keeps a committed file for good.
const maxBinaryBytes = 256 << 10

func TestNoBuildProductIsTracked(t *testing.T) {
	names, err := exec.CommandContext(t.Context(), "git", "-C", "../..", "ls-files", "-z").Output()
	if err != nil {
		testenv.Missing(t, "not a git checkout")
	}
	for name := range strings.SplitSeq(strings.TrimSuffix(string(names), "\x00"), "\x00") {
		content, _ := os.ReadFile("../../" + name) // a deleted file is judged by its name
		if reason := whyNotTracked(name, content); reason != "" {
			t.Errorf("%s %s: remove it with `git rm --cached`, and add it to .gitignore", name, reason)
		}
	}
}

func TestBuildProductsAreRecognized(t *testing.T) {
	for _, c := range []struct {
		name, content string
		refused       bool
	}{
		{"test/bench/target/libs/notes.txt", "text", true},
		{"examples/node_modules/a/index.js", "text", true},
		{"bin/start", "text", true},
		{"libs/gson.jar", "PK", true},
		{"cmd/balsa/balsa", "\x7fELF", true},
		{"docs/large.png", strings.Repeat("\x00", maxBinaryBytes+1), true},
		{"docs/small.png", strings.Repeat("\x00", maxBinaryBytes), false},
		{"docs/long.md", strings.Repeat("x", maxBinaryBytes+1), false},
		{"log/target.go", "text", false},
	} {
		if reason := whyNotTracked(c.name, []byte(c.content)); (reason != "") != c.refused {
			t.Errorf("%s: %q, want refused: %t", c.name, reason, c.refused)
		}
	}
}

// whyNotTracked returns why a file does not belong in the repository, or "".
func whyNotTracked(name string, content []byte) string {
	folders := strings.Fields("target node_modules __pycache__ .venv .gradle bin .bin dist")
	extensions := strings.Fields(".jar .war .class .pyc .whl .o .a .so .dylib .dll .exe .test .prof .deb .rpm .tgz")
	executables := []string{"\x7fELF", "\xcf\xfa\xed\xfe", "\xca\xfe\xba\xbe"} // of Linux, macOS and Java
	isOutput := func(folder string) bool { return slices.Contains(folders, folder) }
	magic := string(content[:min(4, len(content))])
	switch {
	case slices.ContainsFunc(strings.Split(path.Dir(name), "/"), isOutput):
		return "is in a folder of build products"
	case slices.Contains(extensions, path.Ext(name)) || slices.Contains(executables, magic):
		return "is a build product"
	case len(content) > maxBinaryBytes && bytes.IndexByte(content, 0) >= 0:
		return "is a large binary file"
	}
	return ""
}
