//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/tagged"
	"balsa/test/harness"
)

// execute runs balsa, and returns its output and its exit code.
func execute(t *testing.T, args ...string) (string, int) {
	cmd := exec.CommandContext(within(t), balsa, args...)
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

func awaitHealth(t *testing.T, c *harness.Cluster) {
	t.Helper()
	run(t, c, &status{}, "cluster", "status", "--wait", "35s")
}

// wantRecover repeats `balsa cluster recover` at the first node until it prints want, and checks its exit code.
func wantRecover(t *testing.T, c *harness.Cluster, code int, want string, args ...string) {
	t.Helper()
	peer, _, _ := strings.Cut(c.Seeds(), ",")
	out, got := "", 0
	defer func() { t.Log(out) }()
	eventually(t, "the recovery prints "+want, func() bool {
		out, got = execute(t, append([]string{"cluster", "recover", "--peer", peer}, args...)...)
		return strings.Contains(out, want) || slices.Contains(args, "--execute")
	})
	if got != code || !strings.Contains(out, want) {
		t.Fatalf("exit code %d, want %d and %q", got, code, want)
	}
}

// takeImage copies the data of a node while it is stopped. rollBack puts the copy in its place.
func takeImage(t *testing.T, c *harness.Cluster, n *harness.Node) (rollBack func()) {
	awaitHealth(t, c)
	must(t, n.Stop(waitTimeout))
	image := t.TempDir() + "/data"
	must(t, os.CopyFS(image, os.DirFS(n.DataDir)))
	must(t, c.Restore(within(t), n))
	awaitHealth(t, c)
	return func() { must(t, errors.Join(os.RemoveAll(n.DataDir), os.Rename(image, n.DataDir))) }
}

// Only nodes 2 and 3 have the second record. Node 3 forgets it, and meets node 1, which has restarted.
func TestNodeThatForgotWaitsForItsOperator(t *testing.T) {
	t.Parallel()
	for _, disk := range []string{"rolled back", "empty"} {
		t.Run(disk, func(t *testing.T) {
			t.Parallel()
			c := start(t, 3)
			behind, other, n := c.Nodes[0], c.Nodes[1], c.Nodes[2]
			createTopic(t, c, "scans", 1)
			produce(t, client(t, c), "scans", "a")
			rollBack := takeImage(t, c, n)
			must(t, behind.Stop(waitTimeout))
			produce(t, client(t, c), "scans", "b")
			must(t, c.Close())
			empty := disk == "empty"
			if rollBack(); empty {
				must(t, os.RemoveAll(n.DataDir))
			}
			must(t, n.Start())
			eventually(t, "the node says why it waits", func() bool {
				_, out, _ := command(t, c, "doctor", "--timeout", "5s")
				return strings.Contains(out, "waits for a majority") || empty && strings.Contains(out, "waits for node")
			})
			must(t, behind.Start())
			if empty {
				awaitRefusal(t, n, "--join")
				must(t, errors.Join(other.Start(), n.Stop(waitTimeout)))
				n.Argv = append(n.Argv, "--join", peerAddress(other))
				must(t, n.Start())
			} else {
				awaitRefusal(t, n, "balsa cluster recover")
				must(t, other.Start())
				recoverAt(t, n)
			}
			awaitHealth(t, c)
			must(t, other.Kill())
			wantValues(t, consume(t, c, "scans", kgo.NewOffset().AtStart(), 2), 0, "a", "b")
		})
	}
}

func TestLastDiskIsEnough(t *testing.T) {
	t.Parallel()
	archive := t.TempDir()
	c := start(t, 3, "--archive", archive, "--backup")
	createTopic(t, c, "scans", 1)
	produce(t, client(t, c), "scans", "a")
	awaitTimeline(t, c, 1)
	wantRecover(t, c, 1, "node 2 answers", "2", "3", "--execute")
	must(t, c.Nodes[0].Stop(waitTimeout))
	produce(t, client(t, c), "scans", "lost")
	must(t, errors.Join(c.Nodes[1].Stop(waitTimeout), c.Nodes[2].Stop(waitTimeout), c.Nodes[0].Start()))

	wantRecover(t, c, 1, "node 3 does not answer", "2")
	wantRecover(t, c, 0, "only the plan", "2", "3")
	wantRecover(t, c, 0, "the metadata goes on from node 1", "2", "3", "--execute")
	produce(t, client(t, c), "scans", "b")
	wantRecover(t, c, 0, "nothing to recover", "2", "3", "--execute")
	for _, n := range c.Nodes[1:] {
		must(t, n.Start())
	}
	for _, n := range c.Nodes[1:] {
		awaitRefusal(t, n, "up as lost")
	}
	for _, n := range c.Nodes[1:] {
		n.Argv = append(n.Argv, "--join", peerAddress(c.Nodes[0]))
		must(t, errors.Join(n.Kill(), os.RemoveAll(n.DataDir), n.Start()))
	}
	awaitHealth(t, c)
	awaitTimeline(t, c, 2)
	must(t, c.Nodes[0].Stop(waitTimeout))
	wantValues(t, consume(t, c, "scans", kgo.NewOffset().AtStart(), 2), 0, "a", "b")

	restored := start(t, 1)
	n := restored.Nodes[0]
	must(t, errors.Join(c.Close(), n.Kill(), os.RemoveAll(n.DataDir)))
	if out, code := execute(t, "restore", "--from", archive, "--data-dir", n.DataDir); code != 0 {
		t.Fatal(out)
	}
	must(t, restored.Restore(within(t), n))
	wantValues(t, consume(t, restored, "scans", kgo.NewOffset().AtStart(), 2), 0, "a", "b")
}

// awaitTimeline waits until the backup in a timeline has all that was written.
func awaitTimeline(t *testing.T, c *harness.Cluster, timeline int) {
	t.Helper()
	began, broker := time.Now(), client(t, c).SeedBrokers()[0]
	eventually(t, fmt.Sprint("the backup is confirmed in timeline ", timeline), func() bool {
		req := kmsg.NewPtrDescribeLogDirsRequest()
		req.UnknownTags.Set(tagged.WantHealth, nil)
		a := protocol.HealthTag(&request[*kmsg.DescribeLogDirsResponse](t, broker, req).UnknownTags).Archive
		return a.Timeline == timeline && a.BackupPoint.After(began)
	})
}

// The only replica of a partition goes back to a time at which a transaction was open.
func TestRecoveryOfOnePartition(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	n, adm := c.Nodes[2], admin(t, c)
	createTopic(t, c, "scans", 1)
	reassign(t, c, adm, "scans", n.ID)
	inTransaction := client(t, c, kgo.TransactionalID("t"), kgo.TransactionTimeout(10*time.Minute))
	must(t, inTransaction.BeginTransaction())
	produce(t, inTransaction, "scans", "a")
	rollBack := takeImage(t, c, n)
	must(t, inTransaction.EndTransaction(within(t), kgo.TryCommit))
	produce(t, client(t, c), "scans", "lost", "lost")
	readCommitted(t, c.Addresses(), "scans", 3)
	var offsets kadm.Offsets
	offsets.AddOffset("scans", 0, 4, -1)
	must(t, adm.CommitAllOffsets(within(t), "g", offsets))
	must(t, n.Stop(waitTimeout))
	rollBack()
	must(t, n.Start())
	awaitRefusal(t, n, "older than the cluster remembers it")

	wantRecover(t, c, 0, "1 open transaction ended, 1 committed offset moved back", "--execute")
	awaitHealth(t, c)
	produce(t, client(t, c), "scans", "b")
	if got := readCommitted(t, c.Addresses(), "scans", 2); string(got[0].Value)+string(got[1].Value) != "ab" {
		t.Errorf("read %s and %s", got[0].Value, got[1].Value)
	}
	committed, err := adm.FetchOffsets(within(t), "g")
	if at := committed["scans"][0].At; err != nil || at != 1 {
		t.Errorf("the group is at %d, %v", at, err)
	}
}

func TestTwoOfFiveNodesRecover(t *testing.T) {
	t.Parallel()
	c := start(t, 5)
	createTopic(t, c, "scans", 1)
	inSync(t, c, "scans", 1, 2, 3, 4, 5)
	// It is created on node 5. If it moved there, the recovery could find a copy that a survivor has not deleted yet.
	gone := kmsg.CreateTopicsRequestTopic{
		Topic: "gone", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{5}}},
	}
	create := &kmsg.CreateTopicsRequest{TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{gone}}
	cl := client(t, c)
	must(t, kerr.ErrorForCode(request[*kmsg.CreateTopicsResponse](t, cl, create).Topics[0].ErrorCode))
	eventually(t, "node 2, which stays up, knows the topic", func() bool {
		replicas, _ := replicasSeenBy(t, cl, 2, "gone")
		return len(replicas) == 1
	})
	must(t, errors.Join(c.Nodes[0].Kill(), c.Nodes[2].Kill()))
	produce(t, client(t, c), "scans", "a")
	must(t, errors.Join(c.Nodes[3].Kill(), c.Nodes[4].Kill(), c.Nodes[0].Start()))
	wantRecover(t, c, 0, "1 partition would stay without a leader", "3", "4", "5")
	wantRecover(t, c, 1, "still no leader for 1 partition", "3", "4", "5", "--execute")
	wantValues(t, consume(t, c, "scans", kgo.NewOffset().AtStart(), 1), 0, "a")
	wantRecover(t, c, 0, "recovered", "3", "4", "5", "--execute", "--empty")
	if offset := produce(t, client(t, c), "gone", "anew"); offset != 0 {
		t.Errorf("the empty partition begins at %d", offset)
	}
	for _, n := range c.Nodes[2:] {
		n.Argv = append(n.Argv, "--join", strings.Split(c.Seeds(), ",")[0])
		must(t, errors.Join(os.RemoveAll(n.DataDir), n.Start()))
	}
	awaitHealth(t, c)
}
