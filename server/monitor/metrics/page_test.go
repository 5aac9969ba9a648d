package metrics

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"balsa/internal/testenv"
)

const pageHead = `# Metrics

<!-- TestMetricsPage in server/monitor/metrics generates this page. -->

Each node serves these metrics for Prometheus at ` + "`/metrics`" + ` of its admin port. Scrape all nodes, because each
reports only its own part. [operations.md](operations.md#monitoring) has the alerts and the dashboard.

A metric is missing while a node has nothing to report, such as those of the archive without an archive.

| metric | type | labels | meaning |
| -- | -- | -- | -- |
`

// TestMetricsPage makes docs/metrics.md from a scrape; -update rewrites it.
func TestMetricsPage(t *testing.T) {
	families := scrape(t, busy())
	var page strings.Builder
	for _, name := range slices.Sorted(maps.Keys(families)) {
		if f := families[name]; strings.HasPrefix(name, "balsa_") {
			var labels []string
			for _, l := range f.GetMetric()[0].GetLabel() {
				labels = append(labels, "`"+l.GetName()+"`")
			}
			fmt.Fprintf(&page, "| `%s` | %s | %s | %s |\n",
				name, strings.ToLower(f.GetType().String()), strings.Join(labels, ", "), f.GetHelp())
		}
	}
	for _, name := range declaredMetrics(t) {
		if families[name] == nil {
			t.Errorf("the page would lack %s: give busy something to show for it", name)
		}
	}
	testenv.Golden(t, "../../../docs/metrics.md", pageHead+page.String())
}

// declaredMetrics returns the names of the metrics in the source of this package.
func declaredMetrics(t *testing.T) (names []string) {
	t.Helper()
	files, _ := filepath.Glob("*.go")
	declaration := regexp.MustCompile(`\.(?:gauge|counter|histogram)\(\s*"(\w+)",`)
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range declaration.FindAllSubmatch(source, -1) {
			names = append(names, "balsa_"+string(match[1]))
		}
	}
	return names
}
