package arch

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// treeLine matches a folder and its indentation in the tree of docs/internals/architecture.md.
var treeLine = regexp.MustCompile(`(?m)^( *)([a-z]+)/ `)

// order has the folders of that tree, from top to bottom. A folder stands above its own folders.
type order []string

func readOrder(t *testing.T) (o order) {
	t.Helper()
	page := readFile(t, filepath.Join("..", "..", "docs", "internals", "architecture.md"))
	top := ""
	for _, line := range treeLine.FindAllStringSubmatch(codeBlock.FindString(page), -1) {
		if line[1] == "" {
			top = line[2]
			o = append(o, top)
		} else {
			o = append(o, top+"/"+line[2])
		}
	}
	return o
}

// place returns the line of a package, or -1. The folders of server and protocol each need their own line.
func (o order) place(pkg string) int {
	parts := strings.Split(pkg, "/")
	if len(parts) > 1 && (parts[0] == "server" || parts[0] == "protocol") {
		return slices.Index(o, parts[0]+"/"+parts[1])
	}
	return slices.Index(o, parts[0])
}

// allows says whether one package may import another. Package protocol is the base of its folders.
func (o order) allows(pkg, imported string) bool {
	if imported == "protocol" || pkg == "protocol" {
		top, _, _ := strings.Cut(pkg, "/")
		other, _, _ := strings.Cut(imported, "/")
		return o.place(top) <= o.place(other)
	}
	return o.place(pkg) <= o.place(imported)
}

func TestTheTreeNamesEachFolder(t *testing.T) {
	o := readOrder(t)
	for _, folder := range o {
		if _, err := os.Stat(filepath.Join("..", "..", folder)); err != nil {
			t.Errorf("docs/internals/architecture.md lists %s: %v", folder, err)
		}
	}
	for _, s := range product(t) {
		if o.place(s.pkg) < 0 && !strings.HasPrefix(s.pkg, "deploy/") {
			t.Errorf("%s: the tree in docs/internals/architecture.md has no line for package %s", s.path, s.pkg)
		}
	}
}

// Tests may import any package.
func TestImportsPointDown(t *testing.T) {
	o := readOrder(t)
	for _, s := range product(t) {
		for _, imported := range s.imports() {
			if local, ours := strings.CutPrefix(imported, module+"/"); ours && !o.allows(s.pkg, local) {
				t.Errorf(
					"%s imports %s, which is above it in the tree of docs/internals/architecture.md", s.path, local,
				)
			}
		}
	}
}

func TestPackageCommandsStaysSmall(t *testing.T) {
	const limit = 7000
	lines := 0
	for _, s := range product(t) {
		if s.pkg == "cmd/balsa/internal/commands" {
			lines += s.lines
		}
	}
	if lines >= limit {
		t.Errorf("package commands has %d lines, want fewer than %d: give some commands a package", lines, limit)
	}
}
