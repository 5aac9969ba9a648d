//go:build e2e

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"balsa/test/harness"
)

// TestClusterScript lets scripts/cluster.sh restart a cluster whose nodes have changed since its
// first start.
func TestClusterScript(t *testing.T) {
	t.Parallel()
	root, err := harness.Root()
	must(t, err)
	ports, err := harness.FreePorts(104) // node N has the base port plus N, and plus 100+N
	must(t, err)
	base, dir := ports[0]-1, filepath.Join(t.TempDir(), "cluster")
	run := func(command string, args ...string) (string, error) {
		cmd := exec.Command(filepath.Join(root, "scripts", "cluster.sh"), append([]string{command, "--dir", dir}, args...)...)
		cmd.Env = append(os.Environ(), "BALSA_BINARY="+balsa)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	ok := func(command string, args ...string) string {
		t.Helper()
		out, err := run(command, args...)
		if err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		return out
	}
	t.Cleanup(func() { ok("wipe") })
	ok("up", "--base-port", strconv.Itoa(base), "--", "--log-level", "warn")
	ok("add")
	ok("remove", "2")
	ok("down")
	if out, err := run("up", "--nodes", "4"); err == nil || !strings.Contains(out, "has 3 nodes, not 4") {
		t.Errorf("up with another number of nodes: %v\n%s", err, out)
	}
	if got, want := ok("up"), fmt.Sprintf("bootstrap=127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d\n", base+1, base+3, base+4); got != want {
		t.Errorf("came back as %q, want %q", got, want)
	}
	if said, err := os.ReadFile(filepath.Join(dir, "1", "log")); err != nil || bytes.Contains(said, []byte("level=INFO")) {
		t.Errorf("the flags of the beginning are forgotten: %v\n%s", err, said)
	}
}
