//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/test/fixture"
	"balsa/test/harness"
)

// survivor is node 1 of a cluster in which other nodes were killed.
type survivor struct {
	*harness.Cluster
	admin string
}

// startAndKill runs commands on three nodes, and then kills all nodes from one on.
func startAndKill(t *testing.T, from int, commands ...string) survivor {
	t.Helper()
	ports, err := harness.FreePorts(3)
	must(t, err)
	address := func(node int32) string { return fmt.Sprint("127.0.0.1:", ports[node-1]) }
	c := fixture.Start(t, harness.Options{
		Binary: balsa, Dir: t.TempDir(), Nodes: 3, SQS: true, Flags: []string{"--log-level", "warn"},
		Command: func(n *harness.Node) []string { return append(n.Argv, "--admin-listen", address(n.ID)) },
	})
	for _, words := range commands {
		if _, all, code := command(t, c, strings.Fields(words)...); code != 0 {
			t.Fatalf("%s: %s", words, all)
		}
	}
	for _, n := range c.Nodes[from-1:] {
		must(t, n.Kill())
	}
	return survivor{c, address(1)}
}

// page returns a page of the console.
func (s survivor) page(t *testing.T, path string) (status int, html string) {
	t.Helper()
	r, err := http.NewRequestWithContext(within(t), http.MethodGet, "http://"+s.admin+path, nil)
	must(t, err)
	resp, err := http.DefaultClient.Do(r)
	must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(t, err)
	return resp.StatusCode, string(body)
}

// startIsolated returns a node without a majority, which has a replica of the queue parcels.
func startIsolated(t *testing.T, commands ...string) survivor {
	t.Helper()
	s := startAndKill(t, 2, append(commands, "queue create parcels", "queue send parcels a b c")...)
	eventually(t, "node 1 leads no partition with three replicas", func() bool {
		got := metrics(t, s.admin)
		return got["balsa_isolated{}"] == 1 && got["balsa_topic_partitions_leaderless{topic=__consumer_offsets}"] == 16 &&
			got["balsa_topic_partitions_leaderless{topic=parcels}"] == 1 &&
			got["balsa_topic_partitions_leaderless{topic=parcels.dead}"] == 1
	})
	return s
}

// admitsIgnorance asks for lists and counts at every front end.
func (s survivor) admitsIgnorance(t *testing.T) {
	t.Helper()
	var asking sync.WaitGroup
	for _, words := range []string{
		"topic list", "topic describe new", "group list", "group describe parcels", "queue list", "queue stats",
		"queue stats parcels -o json", "queue peek parcels", "queue receive parcels", "schedule list", "user list", "top -n 1",
		"topic create new", "topic delete parcels",
	} {
		asking.Go(func() {
			stdout, all, code := command(t, s.Cluster, append(strings.Fields(words), "--timeout", "1s")...)
			if code != 3 || stdout != "" || !strings.Contains(all, "no contact with a majority") {
				t.Errorf("%s: exit code %d\n%s", words, code, all)
			}
		})
	}
	asking.Wait()
	if _, all, code := command(t, s.Cluster, "cluster", "status"); code != 1 || !strings.Contains(all, "this is its view") {
		t.Errorf("cluster status: exit code %d\n%s", code, all)
	}
	for action, body := range map[string]string{
		"ListQueues": `{}`, "GetQueueUrl": `{"QueueName":"new"}`, "ReceiveMessage": `{"QueueUrl":"parcels"}`,
		"SendMessage": `{"QueueUrl":"parcels","MessageBody":"x"}`, "GetQueueAttributes": `{"QueueUrl":"parcels"}`,
	} {
		if status, answer := askSQS(t, s.Nodes[0].SQS, accessKey{}, action, body); status != http.StatusServiceUnavailable {
			t.Errorf("%s: status %d, %v", action, status, answer)
		}
	}
	for page, want := range map[string]int{"/topics": 503, "/queues": 503, "/groups": 503, "/readyz": 503, "/cluster": 200} {
		if status, _ := s.page(t, page); status != want {
			t.Errorf("%s: status %d", page, status)
		}
	}
	got := metrics(t, s.admin)
	if _, told := got["balsa_dead_letters{topic=parcels.dead}"]; told || got["balsa_ready{}"] != 0 {
		t.Errorf("the metrics count dead letters (%t), or call the node ready", told)
	}
}

func TestNodeWithoutAMajorityDeniesNothing(t *testing.T) {
	t.Parallel()
	s := startIsolated(t)
	eventually(t, "node 1 resets the connections of clients", func() bool {
		conn, err := new(net.Dialer).DialContext(within(t), "tcp", s.Nodes[0].Address)
		must(t, err)
		defer conn.Close()
		_, err = conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 1))
		must(t, err)
		_, err = io.ReadFull(conn, make([]byte, 1))
		return errors.Is(err, syscall.ECONNRESET)
	})
	s.admitsIgnorance(t)
}

func TestPartitionWorksWithoutAController(t *testing.T) {
	t.Parallel()
	s := startIsolated(t, "topic create alone --replicas 1", "topic reassign alone --nodes 1")
	producer := client(t, s.Cluster, kgo.DisableIdempotentWrite()) // producer ids come from the controller
	must(t, producer.ProduceSync(within(t), &kgo.Record{Topic: "alone", Value: []byte("still here")}).FirstErr())
	if stdout, all, code := command(t, s.Cluster, "consume", "alone", "--exit"); code != 0 || stdout != "still here\n" {
		t.Errorf("exit code %d: %s", code, all)
	}
	s.admitsIgnorance(t)
}

// The cluster has its majority, but one partition of a queue has died with its only replica.
func TestPartitionWithoutALeaderIsNotCalledEmpty(t *testing.T) {
	t.Parallel()
	s := startAndKill(t, 3, "queue create jobs --replicas 1 --partitions 2", "topic reassign jobs --nodes 0=1 --nodes 1=3",
		"topic reassign jobs.dead --nodes 3")
	eventually(t, "the coordinators have moved", func() bool { return metrics(t, s.admin)["balsa_partitions_leaderless{}"] == 3 })
	var asking sync.WaitGroup
	for words, want := range map[string]string{
		"queue receive jobs --wait 100ms": "but partition jobs/1 has no leader", "top -n 1 -i 100ms": "incomplete",
		"queue stats jobs": "partition jobs/1 does not answer",
	} {
		asking.Go(func() {
			if _, all, code := command(t, s.Cluster, strings.Fields(words)...); code == 4 || !strings.Contains(all, want) {
				t.Errorf("%s: exit code %d\n%s", words, code, all)
			}
		})
	}
	for _, path := range []string{"/topics/jobs", "/queues/jobs", "/queues/jobs/dead"} {
		asking.Go(func() {
			if _, html := s.page(t, path); !strings.Contains(html, "are missing") || strings.Contains(html, `class="empty"`) {
				t.Errorf("%s does not say that messages are missing, or says that there are none", path)
			}
		})
	}
	asking.Wait()
	if _, all, code := command(t, s.Cluster, "queue", "delete", "jobs", "--yes"); code != 0 || !strings.Contains(all, "deleted queue jobs") {
		t.Errorf("queue delete: exit code %d\n%s", code, all)
	}
}
