//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"balsa/test/harness"
)

// TestReplacedMachineEnds replaces a node on another machine. The old one then boots three times:
// beside the new one, beside one restarted node, and alone.
func TestReplacedMachineEnds(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	createTopic(t, c, "scans", 3)
	old := c.Nodes[2]
	must(t, old.Kill())
	image := t.TempDir() + "/data"
	must(t, os.CopyFS(image, os.DirFS(old.DataDir)))
	replacement, err := c.Join()
	must(t, err)
	replacement.ID, replacement.Argv[slices.Index(replacement.Argv, "--node-id")+1] = old.ID, "3"
	c.Nodes = slices.Delete(c.Nodes, 2, 3)
	must(t, c.Restore(within(t), replacement))
	run(t, c, &status{}, "cluster", "status", "--wait", "30s", "--nodes", "3")
	wantReplaced(t, old, old.DataDir)

	must(t, c.Close())
	must(t, c.Nodes[0].Start())
	wantReplaced(t, old, image) // this copy has not heard of the replacement
	must(t, c.Nodes[0].Kill())
	wantReplaced(t, old, image)

	must(t, c.Restore(within(t), c.Nodes[0], replacement)) // node 1 has the old address in --peers
}

// wantReplaced runs a node on a directory, and requires that it ends with the reason.
func wantReplaced(t *testing.T, n *harness.Node, dir string) {
	t.Helper()
	args := slices.Clone(n.Argv[1:])
	args[slices.Index(args, "--data-dir")+1] = dir
	cmd := exec.CommandContext(within(t), balsa, args...)
	out, err := cmd.CombinedOutput()
	want := "node 3: its data directory was replaced by another, so the cluster refuses " + dir
	if cmd.ProcessState.ExitCode() != 1 || !strings.Contains(string(out), want) {
		t.Fatalf("the old machine: %v\n%s", err, out)
	}
}
