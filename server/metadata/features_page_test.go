package metadata

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// Each level of a feature has a row in the manual, unless one row covers all levels.
func TestFeatureLevelsAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../docs/upgrade.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range SupportedFeatures() {
		hasRow := func(levels any) bool {
			return strings.Contains(string(page), fmt.Sprintf("\n| `%s=%v` |", f.Name, levels))
		}
		first := max(f.Min, 1)
		if f.Name == FeatureRelease {
			first = f.Max // its levels are the numbers of releases
		}
		for level := first; level <= f.Max; level++ {
			if !hasRow(level) && !hasRow(fmt.Sprintf("%d..%d", first, f.Max)) {
				t.Errorf("docs/upgrade.md has no row for %s=%d", f.Name, level)
			}
		}
	}
}
