//go:build hurt

package hurt

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/fixture"
	"balsa/test/harness"
)

const (
	queues      = 1000
	connections = 1000 // max-connections of the node
	// A crowd has rampTime to arrive, and up to arrivalTime more if a member needs it. Then the
	// other client is measured for pressTime.
	arrivalTime = 2500 * time.Millisecond
	rampTime    = 400 * time.Millisecond
	pressTime   = 1200 * time.Millisecond
	// leastProbes keeps single slow requests from being the median, as while a crowd arrives.
	leastProbes = 15
	// The aim is twice the quiet latency. The test fails only at tooSlow times that, and above
	// noticeable, because the machine may have other work.
	tooSlow    = 10
	noticeable = 20 * time.Millisecond
)

// frontEnds are the ports of a node, and a client that behaves.
type frontEnds struct {
	kafka, peer, sqs, admin string
	client                  *kgo.Client
	topicID                 [16]byte
}

// TestHurtCrowds measures one request of an ordinary client, first alone and then beside a crowd.
func TestHurtCrowds(t *testing.T) {
	f := fixture.New(t, fixture.Options{Name: "hurt"})
	binary, err := harness.Build(f.Dir)
	f.Must(err)
	ports, err := harness.FreePorts(3)
	f.Must(err)
	address := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", ports[i]) }
	d := &frontEnds{peer: address(0), sqs: address(1), admin: address(2)}
	f.Use("", harness.Options{Nodes: 1, Command: func(n *harness.Node) []string {
		return []string{
			"prlimit", "--as=" + addressSpace, binary, "server", "--data-dir", n.DataDir, "--listen", n.Address, "--peer-listen", d.peer,
			"--sqs-listen", d.sqs, "--admin-listen", d.admin, "--max-connections", fmt.Sprint(connections),
		}
	}})
	node := f.Cluster.Nodes[0]
	d.kafka, d.client = node.Address, f.NewClient(f.Brokers, kgo.ProducerLinger(0), kgo.DisableIdempotentWrite(),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	names := []string{topic, filtered}
	for i := len(names); i < queues; i++ {
		names = append(names, fmt.Sprintf("queue-of-a-tenant-with-a-long-name-%d", i))
	}
	created, err := f.Admin.CreateTopics(f.Within(time.Minute), 1, 1, map[string]*string{"cleanup.policy": new("ack")}, names...)
	f.Must(err)
	f.Must(created.Error())
	d.topicID = created[topic].ID
	f.Eventually("the last queue takes messages", time.Minute, func(ctx context.Context) error {
		return d.client.ProduceSync(ctx, &kgo.Record{Topic: names[queues-1]}).FirstErr()
	})
	for _, c := range crowds {
		t.Run(strings.ReplaceAll(c.name, " ", "-"), func(t *testing.T) {
			quiet, pressed, err := c.measure(t, d)
			if !node.Running() {
				t.Fatalf("the node ended:\n%s", node.LastLines(5))
			}
			if err != nil {
				t.Fatalf("the other client: %v", err)
			}
			memory, _ := harness.Memory(node.PID())
			t.Logf("x%.1f: %v, quiet %v; node has %d MiB", float64(pressed)/float64(quiet), pressed, quiet, memory>>20)
			if pressed > tooSlow*quiet && pressed > noticeable {
				t.Error("the other client is held up")
			}
		})
	}
}

// crowd is harm that lasts, and the request of another client that it could hold up.
type crowd struct {
	name    string
	members int
	press   func(ctx context.Context, h *hostile, d *frontEnds, member int) // returns when ctx ends
	probe   func(ctx context.Context, d *frontEnds) error
}

// measure returns the median latency of the probe without the crowd, and with it.
func (c *crowd) measure(t *testing.T, d *frontEnds) (quiet, pressed time.Duration, err error) {
	t.Helper()
	if quiet, err = c.median(t, d, rampTime); err != nil {
		return 0, 0, err
	}
	var members sync.WaitGroup
	defer members.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	h := &hostile{T: t}
	for i := range c.members {
		members.Go(func() { c.press(ctx, h, d, i) })
	}
	time.Sleep(rampTime)
	for end := time.Now().Add(arrivalTime); h.arriving.Load() > 0 && time.Now().Before(end); {
		time.Sleep(rampTime)
	}
	pressed, err = c.median(t, d, pressTime)
	return quiet, pressed, err
}

func (c *crowd) median(t *testing.T, d *frontEnds, span time.Duration) (time.Duration, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	var all []time.Duration
	for end := time.Now().Add(span); time.Now().Before(end) || len(all) < leastProbes; time.Sleep(5 * time.Millisecond) {
		began := time.Now()
		if err := c.probe(ctx, d); err != nil {
			return 0, err
		}
		all = append(all, time.Since(began))
	}
	slices.Sort(all)
	return all[len(all)/2].Round(time.Microsecond), nil
}
