//go:build e2e

package e2e

import (
	"os"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestReplacedMachineWaits replaces a node on another machine. The old one then boots beside the new one,
// and beside one restarted node.
func TestReplacedMachineWaits(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	createTopic(t, c, "scans", 3)
	old := c.Nodes[2]
	must(t, old.Kill())
	replacement, err := c.Join()
	must(t, err)
	replacement.ID, replacement.Argv[slices.Index(replacement.Argv, "--node-id")+1] = old.ID, "3"
	c.Nodes = slices.Delete(c.Nodes, 2, 3)
	must(t, c.Restore(within(t), replacement))
	run(t, c, &status{}, "cluster", "status", "--wait", "30s", "--nodes", "3")
	t.Cleanup(func() { _ = old.Kill() })
	const reason = "node 3: its data directory was replaced by another"
	must(t, old.Start())
	awaitRefusal(t, old, reason)
	if out, code := execute(t, "cluster", "recover", "--execute", "--peer", peerAddress(old)); code != 1 {
		t.Errorf("the old machine may take the place of one that runs: %s", out)
	}

	must(t, old.Kill())
	must(t, c.Close())
	must(t, c.Nodes[0].Start())
	must(t, old.Start())
	awaitRefusal(t, old, reason)
	must(t, c.Restore(within(t), replacement)) // node 1 has the old address in --peers
}

// The volume was only unmounted, and has the only replica of a partition. So the replacement never finishes.
func TestReplacementIsTakenBack(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	n := c.Nodes[2]
	createTopic(t, c, "scans", 1)
	reassign(t, c, admin(t, c), "scans", n.ID)
	produce(t, client(t, c), "scans", "a")
	must(t, n.Stop(waitTimeout))
	mount, own := unmount(t, n), n.Argv
	n.Argv = append(slices.Clone(own), "--join", peerAddress(c.Nodes[0]))
	must(t, n.Start())
	eventually(t, "the replacement is admitted", func() bool {
		_, code := execute(t, "topic", "list", "--brokers", n.Address, "--timeout", "2s")
		return code == 0
	})
	must(t, n.Stop(waitTimeout))

	mount()
	n.Argv = own
	must(t, n.Start())
	awaitRefusal(t, n, "balsa cluster recover --peer "+peerAddress(n))
	if out, code := execute(t, "cluster", "recover", "--execute", "--peer", peerAddress(n)); code != 0 {
		t.Fatal(out)
	}
	awaitHealth(t, c)
	wantValues(t, consume(t, c, "scans", kgo.NewOffset().AtStart(), 1), 0, "a")
}

func TestNodeThatKeepsJoinBootsOnceWithoutItsVolume(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	n := c.Nodes[2]
	createTopic(t, c, "scans", 1)
	produce(t, client(t, c), "scans", "a")
	n.Argv = append(n.Argv, "--join", peerAddress(c.Nodes[0]))
	must(t, c.Restart(within(t), n, 0))
	must(t, n.Stop(waitTimeout))
	mount := unmount(t, n)
	must(t, c.Restore(within(t), n))
	must(t, n.Stop(waitTimeout))
	mount()
	must(t, c.Restore(within(t), n))
	awaitHealth(t, c)
	must(t, c.Nodes[0].Kill())
	produce(t, client(t, c), "scans", "b")
	wantValues(t, consume(t, c, "scans", kgo.NewOffset().AtStart(), 2), 0, "a", "b")
}

func TestEmptyDirectoryJoinsOnlyWithConsent(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	n := c.Nodes[2]
	createTopic(t, c, "scans", 1)
	produce(t, client(t, c), "scans", "a")
	awaitHealth(t, c)
	must(t, n.Stop(waitTimeout))
	mount := unmount(t, n)
	out, code := execute(t, n.Argv[1:]...)
	wantText(t, out, "mount it", "--join")
	if _, err := os.Stat(n.DataDir); code != 1 || !os.IsNotExist(err) {
		t.Fatalf("exit code %d; the data directory: %v", code, err)
	}
	mount()
	must(t, c.Restore(within(t), n))
	awaitHealth(t, c)

	must(t, n.Stop(waitTimeout))
	unmount(t, n)
	n.Argv = append(n.Argv, "--join-if-empty")
	must(t, c.Restore(within(t), n))
	awaitHealth(t, c)
	must(t, c.Nodes[0].Kill())
	produce(t, client(t, c), "scans", "b")
	wantValues(t, consume(t, c, "scans", kgo.NewOffset().AtStart(), 2), 0, "a", "b")
}
