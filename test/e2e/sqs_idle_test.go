//go:build e2e && linux

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"balsa/test/fixture"
	"balsa/test/harness"
)

// TestIdleSQSPollsDoNothing checks that the work of a cluster does not grow with the calls of
// ReceiveMessage that wait at an empty queue, and that messages then end them all.
func TestIdleSQSPollsDoNothing(t *testing.T) {
	t.Parallel()
	const nodes, polls = 3, 600
	ports, err := harness.FreePorts(nodes)
	must(t, err)
	address := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", ports[i%nodes]) }
	c := fixture.Start(t, harness.Options{Binary: balsa, Dir: t.TempDir(), Nodes: nodes, Command: func(n *harness.Node) []string {
		return append(n.Argv, "--log-level", "warn", "--sqs-listen", address(int(n.ID-1)))
	}})
	ask := func(i int, action, body string) map[string]any {
		status, answer := askSQS(t, address(i), accessKey{}, action, body)
		if status != http.StatusOK {
			t.Errorf("%s: %v", action, answer)
		}
		return answer
	}
	ask(0, "CreateQueue", `{"QueueName":"idle","Attributes":{"VisibilityTimeout":"600"}}`)
	var waiting sync.WaitGroup
	var served atomic.Int32
	for i := range polls {
		waiting.Go(func() {
			for range 3 { // on a busy machine, a poll ends before all messages are sent
				if ask(i, "ReceiveMessage", `{"QueueUrl":"idle","WaitTimeSeconds":20}`)["Messages"] != nil {
					served.Add(1)
					return
				}
			}
		})
	}
	// The polls may still arrive in the first periods. One period without much work is enough.
	const period, periods = 2 * time.Second, 5
	// A packet costs three calls: a write, a read, and a read that finds no more. Heartbeats cost about
	// 500 in a period. One question and answer for each poll would cost 3,600.
	const limit = 900
	calls := limit
	for i := 0; i < periods && calls >= limit; i++ {
		before := readsAndWrites(t, c)
		<-time.After(period) // the observed period; there is nothing to wait for
		calls = readsAndWrites(t, c) - before
		t.Logf("%d reads and writes in %v", calls, period)
	}
	if calls >= limit {
		t.Errorf("the nodes make %d reads and writes in %v while %d polls wait", calls, period, polls)
	}
	for i := range polls {
		ask(i, "SendMessage", `{"QueueUrl":"idle","MessageBody":"x"}`)
	}
	waiting.Wait()
	if served.Load() != polls {
		t.Errorf("%d of %d polls got a message", served.Load(), polls)
	}
}

// readsAndWrites returns how many system calls of the nodes have read or written, sockets included.
// It asks the kernel's counters: strace would stall a node that accepts hundreds of connections.
func readsAndWrites(t *testing.T, c *harness.Cluster) (calls int) {
	t.Helper()
	for _, n := range c.Nodes {
		counters, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", n.PID()))
		must(t, err)
		var bytes, reads, writes int
		const form = "rchar: %d\nwchar: %d\nsyscr: %d\nsyscw: %d"
		_, err = fmt.Sscanf(string(counters), form, &bytes, &bytes, &reads, &writes)
		must(t, err)
		calls += reads + writes
	}
	return calls
}
