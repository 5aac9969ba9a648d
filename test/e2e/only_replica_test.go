//go:build e2e

package e2e

import (
	"bufio"
	"os/exec"
	"strings"
	"testing"
)

// TestDecommissionWithTheOnlyReplica drains a node that is down, and has the only replica of a topic.
func TestDecommissionWithTheOnlyReplica(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	fourth, err := c.Join()
	must(t, err)
	must(t, c.Restore(within(t), fourth))
	run(t, c, new(any), "topic", "create", "scans", "--replicas", "1")
	run(t, c, &moves{}, "topic", "reassign", "scans", "--nodes", "4")
	must(t, fourth.Stop(waitTimeout))
	run(t, c, &moves{}, "cluster", "drain", "4", "--no-wait")
	if _, all, code := command(t, c, "cluster", "remove", "4"); code != 1 || !strings.Contains(all, "scans-0") {
		t.Fatalf("remove: exit code %d, %s", code, all)
	}

	// A second drain waits for the move of the first.
	drain := exec.CommandContext(within(t), balsa, "cluster", "drain", "4", "--brokers", c.Nodes[0].Address)
	out, err := drain.StdoutPipe()
	must(t, err)
	must(t, drain.Start())
	var said []string
	for lines := bufio.NewScanner(out); lines.Scan(); {
		said = append(said, lines.Text())
		if strings.Contains(lines.Text(), "scans-0 cannot move while node 4 is down") {
			must(t, fourth.Start())
		}
	}
	if err := drain.Wait(); err != nil || !fourth.Running() {
		t.Fatalf("drain: %v\n%s", err, strings.Join(said, "\n"))
	}
	run(t, c, new(any), "cluster", "remove", "4")
}
