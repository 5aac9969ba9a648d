//go:build e2e && linux

package e2e

import (
	"fmt"
	"net/http"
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
	calls := polls
	for i := 0; i < periods && calls >= polls; i++ {
		tracers := trace(t, c)
		<-time.After(period) // the observed period; there is nothing to wait for
		calls = 0
		for _, tr := range tracers {
			calls += len(tr.stop(t))
		}
	}
	if calls >= polls {
		t.Errorf("the nodes make %d system calls in %v while %d polls wait", calls, period, polls)
	}
	for i := range polls {
		ask(i, "SendMessage", `{"QueueUrl":"idle","MessageBody":"x"}`)
	}
	waiting.Wait()
	if served.Load() != polls {
		t.Errorf("%d of %d polls got a message", served.Load(), polls)
	}
}
