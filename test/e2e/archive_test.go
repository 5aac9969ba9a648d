//go:build e2e

package e2e

import (
	"fmt"
	"regexp"
	"testing"

	"balsa/internal/testenv"
	"balsa/test/harness"
)

// The page lets its reader sleep. The test waits for the outcome instead: for a segment that has
// left the disk, or for a backup that has had a whole round since.
func TestArchivePage(t *testing.T) {
	t.Parallel()
	testenv.Tool(t, "curl")
	ports, err := harness.FreePorts(2)
	must(t, err)
	waits := map[string]string{
		"sleep 20": `until [ -d archive/segments ] && [ -z "$(find data/logs -name '*.log' -size +100k -exec grep -l 99999 {} + 2>/dev/null)" ]; do sleep 0.2; done`,
		"sleep 10": `began=$SECONDS; until curl -s $BALSA_ADMIN_LISTEN/metrics |
			awk -v past=$((SECONDS - began - 7)) '/^balsa_backup_lag_seconds/ { ok = $2 < past } END { exit !ok }'; do sleep 0.2; done`,
	}
	steps := []step{{command: fmt.Sprintf(`cd %s; export BALSA_LISTEN=127.0.0.1:%d BALSA_BROKERS=127.0.0.1:%[2]d BALSA_ADMIN_LISTEN=127.0.0.1:%d
		trap 'kill $(jobs -p); wait' EXIT`, t.TempDir(), ports[0], ports[1])}}
	for _, s := range stepsOf(t, readPage(t, "docs/archive.md")) {
		if wait, ok := waits[s.command]; ok {
			s.command = "timeout 180 bash <<'END'\n" + wait + "\nEND"
		}
		steps = append(steps, s)
	}
	tell(t, steps, []mask{
		{regexp.MustCompile(`cluster [\w-]{22}`), "cluster ID"},
		{regexp.MustCompile(`checked [\d.]+ .iB`), "checked SIZE"},
		{regexp.MustCompile(`needs 2\.[34] MiB`), "needs 2.35 MiB"}, // the producer's batches decide the rounding
		{regexp.MustCompile(`(?m)\d{4}-\d\d-\d\dT\S+$`), "TIME"},
	})
}

// The archive in testdata has a tiered topic, a compacted one and a queue with an acknowledged
// message.
func TestArchiveOfFormatVersion1Restores(t *testing.T) {
	t.Parallel()
	ports, err := harness.FreePorts(1)
	must(t, err)
	tell(t, []step{
		{fmt.Sprintf(`export BALSA_DATA_DIR=%s BALSA_ARCHIVE=%s BALSA_LISTEN=127.0.0.1:%d BALSA_BROKERS=127.0.0.1:%[3]d BALSA_ADMIN_LISTEN=none
			trap 'kill $(jobs -p); wait' EXIT`, t.TempDir(), t.TempDir(), ports[0]), ""},
		{
			"balsa restore --from server/archive/testdata/version-1 2>&1 | grep -o '4 topics.*'",
			"4 topics, 4 partitions, as of 2026-12-28T08:48:42.63Z",
		},
		{"balsa server 2>/dev/null & balsa cluster status --wait 2m", "..."},
		{"balsa consume tiered --exit | cmp - <(seq 2001)", ""},
		{"balsa consume keys --exit", "v"},
		{"balsa queue receive jobs --max 1 --wait 1m --exec 'cat; echo'", "waiting\nhandled 1 message, 0 failed"},
		// A second cluster with the same id would delete the first one's segments as orphans.
		{`until [ -e $BALSA_ARCHIVE/started ] || [ $SECONDS -gt 300 ]; do sleep 0.1; done
			balsa restore --from server/archive/testdata/version-1 --data-dir $BALSA_DATA_DIR/again 2>&1 |
				grep -o 'has already run'`, "has already run"},
	}, nil)
}
