//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/harness"
)

// peerAddress returns the peer port of a node that has begun the cluster.
func peerAddress(n *harness.Node) string {
	_, rest, _ := strings.Cut(n.Argv[slices.Index(n.Argv, "--peers")+1], fmt.Sprint(n.ID, "@"))
	address, _, _ := strings.Cut(rest, ",")
	return address
}

func wantText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in:\n%s", part, text)
		}
	}
}

// awaitRefusal waits until a node answers commands with a reason why it serves nobody.
func awaitRefusal(t *testing.T, n *harness.Node, reason string) {
	t.Helper()
	eventually(t, n.Name+" says: "+reason, func() bool {
		out, code := execute(t, "topic", "list", "--brokers", n.Address, "--timeout", "2s")
		return code != 0 && strings.Contains(strings.Join(strings.Fields(out), " "), reason)
	})
}

// unmount takes the data directory of a stopped node away. mount puts it in the place of the present one.
func unmount(t *testing.T, n *harness.Node) (mount func()) {
	volume := t.TempDir() + "/data"
	must(t, os.Rename(n.DataDir, volume))
	return func() { must(t, errors.Join(os.RemoveAll(n.DataDir), os.Rename(volume, n.DataDir))) }
}

// snapshot copies the data directory of a stopped node. revert kills the node, and starts it on the copy.
func snapshot(t *testing.T, n *harness.Node) (revert func()) {
	image := t.TempDir() + "/data"
	must(t, os.CopyFS(image, os.DirFS(n.DataDir)))
	return func() {
		must(t, errors.Join(n.Kill(), os.RemoveAll(n.DataDir), os.Rename(image, n.DataDir), n.Start()))
	}
}

// recoverAt lets a node go on with a data directory that the cluster refuses.
func recoverAt(t *testing.T, n *harness.Node) {
	t.Helper()
	eventually(t, "the recovery succeeds", func() bool {
		_, code := execute(t, "cluster", "recover", "--execute", "--peer", peerAddress(n))
		return code == 0
	})
}

// One node has had --join all along, and the others get it later. Neither gives a snapshot up.
func TestSnapshotsAreRevertedInTurn(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	createTopic(t, c, "scans", 1)
	produce(t, client(t, c), "scans", "a")
	first := c.Nodes[0]
	first.Argv = append(first.Argv, "--join", peerAddress(c.Nodes[1]))
	must(t, c.Restart(within(t), first, 0))
	must(t, c.Close())
	var reverts []func()
	for _, n := range c.Nodes {
		reverts = append(reverts, snapshot(t, n))
	}
	must(t, c.Start(within(t)))
	produce(t, client(t, c), "scans", "undone")
	awaitHealth(t, c)
	for _, n := range c.Nodes[1:] {
		n.Argv = append(n.Argv, "--join", peerAddress(first))
	}
	for i, revert := range reverts {
		if revert(); i < 2 {
			awaitRefusal(t, c.Nodes[i], "older than the cluster remembers it")
		}
	}
	awaitHealth(t, c)
	produce(t, client(t, c), "scans", "b")
	wantValues(t, consume(t, c, "scans", kgo.NewOffset().AtStart(), 2), 0, "a", "b")
}

// A node that was added after the snapshots refuses them all, until it is switched off.
func TestSnapshotsFromBeforeANodeWasAdded(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	must(t, c.Close())
	var reverts []func()
	for _, n := range c.Nodes {
		reverts = append(reverts, snapshot(t, n))
	}
	must(t, c.Start(within(t)))
	added, err := c.Join()
	must(t, err)
	must(t, c.Restore(within(t), added))
	awaitHealth(t, c)
	for i, revert := range reverts {
		revert()
		awaitRefusal(t, c.Nodes[i], "older than the cluster remembers it")
	}
	must(t, added.Kill())
	c.Nodes = c.Nodes[:3]
	awaitHealth(t, c)
}

func TestSnapshotsOfDifferentMomentsNeedOneCommand(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	createTopic(t, c, "scans", 1)
	var rollBacks []func()
	for i, n := range c.Nodes {
		produce(t, client(t, c), "scans", "abc"[i:i+1])
		rollBacks = append(rollBacks, takeImage(t, c, n))
	}
	must(t, c.Close())
	for i, n := range c.Nodes {
		rollBacks[i]()
		must(t, n.Start())
	}
	for _, n := range c.Nodes {
		awaitRefusal(t, n, "`balsa cluster recover --peer "+peerAddress(n)+"`")
	}
	wantRecover(t, c, 0, "node 1,2 joins with the data that it has now")
	wantRecover(t, c, 0, "recovered", "--execute")
	awaitHealth(t, c)
	wantValues(t, consume(t, c, "scans", kgo.NewOffset().AtStart(), 3), 0, "a", "b", "c")
}
