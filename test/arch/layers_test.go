package arch

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// layerRow matches the layer and the packages in a row of docs/architecture.md.
var layerRow = regexp.MustCompile(`(?m)^\| (\d+) \|([^|]+)\|`)

// readLayers returns the layer of each package, from the only list of packages that there is.
func readLayers(t *testing.T) map[string]int {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "architecture.md"))
	if err != nil {
		t.Fatal(err)
	}
	layers := map[string]int{}
	for _, row := range layerRow.FindAllStringSubmatch(string(page), -1) {
		layer, _ := strconv.Atoi(row[1]) // the expression has matched digits
		for _, name := range quoted.FindAllStringSubmatch(row[2], -1) {
			if _, twice := layers[name[1]]; twice {
				t.Errorf("docs/architecture.md lists %s twice", name[1])
			}
			layers[name[1]] = layer
		}
	}
	return layers
}

func TestListedPackagesExist(t *testing.T) {
	sources := load(t)
	for pkg := range readLayers(t) {
		if !slices.ContainsFunc(sources, func(s source) bool { return s.pkg == pkg }) {
			t.Errorf("docs/architecture.md lists %s, which has no Go file", pkg)
		}
	}
}

func TestImportsPointDown(t *testing.T) {
	layers := readLayers(t)
	for _, s := range load(t) {
		layer, placed := layers[s.pkg]
		if !placed {
			if !strings.HasPrefix(s.pkg, "test/") && !strings.HasPrefix(s.pkg, "docs/") {
				t.Errorf("%s: package %s has no row in docs/architecture.md", s.path, s.pkg)
			}
			continue
		}
		for _, imported := range s.imports() {
			local, ours := strings.CutPrefix(imported, module+"/")
			// An external test may use any package, and its own.
			if !ours || s.test {
				continue
			}
			if below, known := layers[local]; !known || below >= layer {
				t.Errorf("%s: package %s (layer %d) imports %s (layer %d): imports point down", s.path, s.pkg, layer, local, below)
			}
		}
	}
}
