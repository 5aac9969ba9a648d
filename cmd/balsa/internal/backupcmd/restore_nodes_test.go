package backupcmd_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/server"
	"balsa/server/archive/backup"
	"balsa/server/archive/lease"
	"balsa/server/config"
	"balsa/server/platform"
	"balsa/server/platform/store"
	"balsa/test/harness"
)

// newNodes are the nodes 4 to 6 of a restored cluster. The old cluster lacks these ids, so the restore
// spreads the replicas over all of them.
type newNodes struct {
	*clitest.Kafka
	old     *backedUp
	archive string // empty: none
	dir     string
	ports   []int
}

func (b *backedUp) newNodes() *newNodes {
	ports, err := harness.FreePorts(6)
	if err != nil {
		b.Fatal(err)
	}
	k := &clitest.Kafka{T: b.T, Brokers: fmt.Sprint("127.0.0.1:", ports[0])}
	return &newNodes{Kafka: k, old: b, archive: b.TempDir(), dir: b.TempDir(), ports: ports}
}

func (n *newNodes) dataDir(node int) string { return filepath.Join(n.dir, fmt.Sprint(node)) }

func (n *newNodes) peer(node int) string { return fmt.Sprint("127.0.0.1:", n.ports[node-1]) }

// flags are those of both the restore and the server. A later flag overrides them.
func (n *newNodes) flags(node int) string {
	return fmt.Sprintf("--node-id %d --data-dir %s --peers 4@%s,5@%s,6@%s --archive=%s ",
		node, n.dataDir(node), n.peer(4), n.peer(5), n.peer(6), n.archive)
}

func (n *newNodes) restore(node int, flags string, code cli.ExitCode, want ...string) string {
	n.Helper()
	return n.old.offline("restore "+n.flags(node)+flags, code, want...)
}

func (n *newNodes) server(node int, flags string) []string {
	return strings.Fields(fmt.Sprintf("server %s --listen 127.0.0.1:%d --peer-listen %s --admin-listen none %s",
		n.flags(node), n.ports[node-4], n.peer(node), flags))
}

// start runs a node until stop is called, or the test ends.
func (n *newNodes) start(node int, flags string) (stop func()) {
	ctx, cancel := context.WithCancel(n.Context())
	output, ended := clitest.Background(ctx, n.server(node, "--shutdown-grace 1s "+flags)...)
	stop = sync.OnceFunc(func() {
		if cancel(); <-ended != cli.ExitOK || n.Failed() {
			n.Errorf("node %d:\n%s", node, output)
		}
	})
	n.Cleanup(stop)
	return stop
}

// refused runs a node that must not start.
func (n *newNodes) refused(node int, flags, want string) {
	n.Helper()
	stdout, stderr, code := clitest.Balsa(n.T, "", n.server(node, flags)...)
	clitest.Expect(n.T, stdout, stderr, code, cli.ExitFailed, want)
}

// eventually repeats a command until it succeeds.
func eventually(k *clitest.Kafka, command string) {
	for poll := time.Tick(100 * time.Millisecond); ; <-poll {
		if _, _, code := k.Balsa("", strings.Fields(command)...); code == cli.ExitOK {
			return
		}
	}
}

func checkSorted(k *clitest.Kafka, topic, want string) {
	k.Helper()
	got := slices.Sorted(slices.Values(strings.Fields(k.Must("", "consume", "--exit", topic))))
	if strings.Join(got, " ") != want {
		k.Errorf("%s has %q, want %q", topic, got, want)
	}
}

// take returns the first group of a pattern in the output of a command.
func take(t *testing.T, said, pattern string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(said)
	if found == nil {
		t.Fatalf("the output has no %s:\n%s", pattern, said)
	}
	return found[1]
}

// follow runs the command in an output that begins with some words, as a shell would.
func follow(k *clitest.Kafka, said, beginning string, more ...string) string {
	k.Helper()
	line := take(k.T, said, "`balsa ("+beginning+"[^`]*)`")
	var args []string
	for _, word := range regexp.MustCompile(`(?:'[^']*'|\S)+`).FindAllString(line, -1) {
		args = append(args, strings.ReplaceAll(word, "'", ""))
	}
	return k.Must("", append(args, more...)...)
}

var clusterAndTime = regexp.MustCompile(`of cluster (\S+) .* (as of \S+)`)

func TestRestoreOfALateNode(t *testing.T) {
	b := newBackedUp(t)
	b.do("topic create t -p 3", "topic create gone -p 3", "queue create jobs --no-dead-letters", "queue send jobs job")
	for partition, value := range []string{"a", "b", "c"} {
		b.Must(value+"\n", "produce", "t", "--partition", fmt.Sprint(partition))
	}
	b.awaitBackup()
	n := b.newNodes()
	said := n.restore(5, "", cli.ExitOK)
	same := clusterAndTime.FindStringSubmatch(said)[1:]
	b.Must("later\n", "produce", "t")
	b.awaitBackup()
	n.restore(4, "--if-needed", cli.ExitOK, same...)
	n.restore(4, "--if-needed", cli.ExitOK, "has the data of a node")
	twin := "--data-dir " + t.TempDir()
	n.restore(5, twin, cli.ExitOK, same...)
	n.refused(4, "--archive=", "lacks the setting archive")
	n.refused(4, "--archive "+t.TempDir(), "restored with another archive")

	n.start(4, "--backup")
	stop := n.start(5, "--backup")
	eventually(n.Kafka, "topic create fresh -r 2")
	n.Must("d\n", "produce", "fresh")
	n.Must("", "topic", "delete", "gone", "--yes")
	for poll := time.Tick(100 * time.Millisecond); len(objects(t, n.archive, "started", "")) == 0; {
		<-poll
	}

	// The late node starts by mistake, and its first restore is killed.
	n.refused(6, "--archive=", "Only `balsa restore` brings back")
	clitest.Succeed(t, os.Mkdir(n.dataDir(6), 0o700))
	clitest.Succeed(t, os.WriteFile(filepath.Join(n.dataDir(6), "restore-unfinished"), nil, 0o600))
	n.restore(6, "--data-dir "+t.TempDir(), cli.ExitOK, same...)
	n.restore(6, "--if-needed", cli.ExitOK, same...)
	n.start(6, "--backup")
	n.Must("", "cluster", "status", "--wait", "50s", "--nodes", "3")
	checkSorted(n.Kafka, "t", "a b c")
	checkSorted(n.Kafka, "fresh", "d")
	for _, topic := range []string{"t", "jobs"} {
		follow(n.Kafka, strings.ReplaceAll(said, "NAME", topic), "topic reassign")
	}
	n.Says("", "queue describe jobs", "3 replicas", "waiting 1")

	// Node 5 has run, so no other restore of it may run. A copy of the archive knows that too.
	stop()
	n.refused(5, twin, "node 5 has already run")
	moved := t.TempDir()
	clitest.Try(t, "", "archive", "copy", "--from", n.archive, "--to", moved)
	clitest.Succeed(t, os.Remove(filepath.Join(n.archive, "leases/restore-node-5"))) // its lease tells
	n.refused(5, twin, "node 5 has already run")
	for _, archive := range []string{n.archive, moved} {
		flags := "--archive " + archive + " --data-dir " + t.TempDir()
		n.restore(5, flags, cli.ExitFailed, "node 5 has already run")
		n.restore(5, flags+" --if-needed", cli.ExitOK, "will join its peers")
	}
	if len(objects(t, moved, "restore-node-5", ""))+len(objects(t, moved, "restore.json", "")) != 2 {
		t.Error("the copy lacks the objects of the restore")
	}
}

// hooked calls a function before the first read of a round.
type hooked struct {
	store.Store
	hook func()
}

func (h hooked) Get(ctx context.Context, name string, from, length int64) (io.ReadCloser, int64, error) {
	if strings.HasSuffix(name, ".entries") {
		h.hook()
	}
	return h.Store.Get(ctx, name, from, length)
}

func TestRestoreOfNodesWithoutServers(t *testing.T) {
	b := newBackedUp(t, broker.Nodes(3))
	earlier := b.awaitBackup().To.Format(time.RFC3339Nano)
	b.awaitBackup()
	open := func(location string) *store.Opened {
		s, err := store.Open(store.Config{Location: location})
		clitest.Succeed(t, err)
		return s
	}

	// Two nodes begin together, and take different times.
	n, source, c := b.newNodes(), open(b.archive), config.Default()
	var first string
	source.Store = hooked{source.Store, sync.OnceFunc(func() { first = n.restore(4, "--at "+earlier, cli.ExitOK) })}
	c.NodeID, c.DataDir, c.ArchiveLocation = 5, n.dataDir(5), n.archive
	c.Peers = []config.Peer{{ID: 4, Address: n.peer(4)}, {ID: 5, Address: n.peer(5)}, {ID: 6, Address: n.peer(6)}}
	_, id, err := server.RestoreOn(t.Context(), platform.OS(), c, &backup.Request{Source: source, At: backup.Latest})
	if err != nil || !strings.Contains(first, id) {
		t.Fatalf("got cluster %s and %v after %s", id, err, first)
	}

	// Without the backup, a late node joins only if the others can rebuild it.
	n.old = &backedUp{b.Kafka, t.TempDir()}
	for _, node := range []int32{4, 5} {
		n.restore(6, "--if-needed", cli.ExitFailed, "no backup")
		clitest.Succeed(t, lease.MarkFirstStart(t.Context(), open(n.archive), node, "token"))
	}
	n.restore(6, "--if-needed", cli.ExitOK, "the other nodes have all records")

	// A node has run although it has never reached its lease.
	n.restore(4, "--if-needed --data-dir "+t.TempDir(), cli.ExitOK, "node 4 has run")

	// A node that is added later does not restore.
	added := fmt.Sprintf("--if-needed --peers 4@%s,7@127.0.0.1:1", n.peer(4))
	n.restore(7, added, cli.ExitOK, "node 7 was added after the restore")

	// A second attempt on new volumes has the archive of the first by mistake, and then a new one.
	n.old = b
	again := "--if-needed --data-dir " + t.TempDir()
	for range 2 {
		n.restore(4, again, cli.ExitOK, "node 4 has run", "another, empty archive")
	}
	n.restore(4, again+" --archive "+t.TempDir(), cli.ExitOK, "restored node 4")
	n.restore(4, again+" --archive "+t.TempDir(), cli.ExitOK, "has the data of a node")

	// An archive without an origin, as release 0.4 has made it, tells only that some node has run.
	clitest.Succeed(t, os.Remove(filepath.Join(n.archive, "leases/restore.json")))
	clitest.Succeed(t, lease.MarkStarted(t.Context(), open(n.archive)))
	n.restore(6, "--if-needed --data-dir "+t.TempDir(), cli.ExitOK, "node 6 has run")
}
