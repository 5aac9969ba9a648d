//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"balsa/test/harness"
)

// TestDisasterRecoveryPage follows the numbered list of the manual. Each node has a directory with its
// balsa.yaml, and a folder stands for the bucket.
func TestDisasterRecoveryPage(t *testing.T) {
	t.Parallel()
	ports, err := harness.FreePorts(6)
	must(t, err)
	dir := t.TempDir()
	for i := range 3 {
		node := filepath.Join(dir, fmt.Sprint("node-", i+1))
		must(t, os.Mkdir(node, 0o700))
		must(t, os.WriteFile(filepath.Join(node, "balsa.yaml"), fmt.Appendf(nil,
			"node-id: %d\nlisten: 127.0.0.1:%d\npeer-listen: 127.0.0.1:%d\nadmin-listen: none\n"+
				"peers: 1@127.0.0.1:%d,2@127.0.0.1:%d,3@127.0.0.1:%d\nbackup: true\narchive: %s/prod\n",
			i+1, ports[i], ports[3+i], ports[3], ports[4], ports[5], dir), 0o600))
	}
	const serve = "balsa server --config balsa.yaml"
	steps := []step{
		{fmt.Sprintf(`cd %s/node-1; export BALSA_BROKERS=127.0.0.1:%d; trap 'kill $(jobs -p); wait' EXIT
			retry() { until "$@" &>said; do [ $SECONDS -lt 400 ] || { cat said; exit 1; }; sleep 0.3; done; }`,
			dir, ports[0]), ""},
		{onEachNode(serve), ""},
		{"balsa cluster status --wait 2m --nodes 3 || exit", "..."},
		{"balsa topic create orders -p 3 -r 1 && seq 300 | sed 's/.*/&:&/' | balsa produce orders -K : || exit", "..."},
		{"balsa queue create jobs && balsa queue send jobs done && balsa queue receive jobs --ack || exit", "..."},
		{"balsa queue send jobs waiting && sent=$(date +%s%N) || exit", "..."},
		{`backedUp() {
				json=$(balsa backup verify --config balsa.yaml -o json) && grep -q '"complete": true' <<<$json &&
				[ $(date +%s%N -d $(grep -oP '"point": "\K[^"]*' <<<$json)) -gt $sent ]
			}; retry backedUp; { kill -9 $(jobs -p); wait; } 2>/dev/null`, "..."},
	}
	steps = append(steps, recoverySteps(t, dir)...)
	tell(t, append(steps,
		step{"rm -r ../prod; balsa consume orders --exit | sort -n | cmp - <(seq 300)", ""},
		step{"balsa queue receive jobs --max 1 --wait 1m --exec 'cat; echo'", "waiting\nhandled 1 message, 0 failed"},
	), nil)
}

// onEachNode runs a command in the directory of each node. A server goes to the background.
func onEachNode(command string) string {
	end := " || exit;"
	if strings.HasPrefix(command, "balsa server") {
		end = " 2>>log &"
	}
	return fmt.Sprintf("for n in 3 2 1; do cd ../node-$n; %s%s done", command, end)
}

// recoverySteps returns the commands and the changes of settings in the list.
func recoverySteps(t *testing.T, bucket string) (steps []step) {
	t.Helper()
	_, list, _ := strings.Cut(readPage(t, "docs/archive.md"), "### Disaster recovery\n")
	list, _, _ = strings.Cut(strings.ReplaceAll(list, "s3://acme-balsa", bucket), "\n#")
	for _, item := range regexp.MustCompile(`(?m)^\d+\. `).Split(list, -1)[1:] {
		for _, block := range regexp.MustCompile("(?s)```(\\w+)\n(.*?)```").FindAllStringSubmatch(item, -1) {
			command := strings.TrimSpace(block[2])
			if name, _, _ := strings.Cut(command, ":"); block[1] == "yaml" {
				command = fmt.Sprintf("sed -i 's|^%s:.*|%s|' balsa.yaml", name, command)
			}
			switch {
			case strings.Contains(item, "On each node"):
				command = onEachNode(command)
			case strings.Contains(item, "Repeat"):
				command = "retry " + command
			default:
				command += " || exit"
			}
			steps = append(steps, step{command, "..."})
		}
	}
	if len(steps) < 6 {
		t.Fatalf("found only %d commands", len(steps))
	}
	return steps
}
