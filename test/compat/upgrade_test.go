//go:build compat

package compat

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/client/operator"
	"balsa/test/fixture"
	"balsa/test/harness"
	"balsa/test/internal/numbered"
)

// TestRollingUpgrade upgrades a cluster of the last release node by node, as docs/upgrade.md describes
// it, except that one node is killed. The upgrade is held, so a node can go back, until the operator
// ends the hold.
func TestRollingUpgrade(t *testing.T) {
	withLastRelease(t, func(t *testing.T, r release) {
		u := &upgrade{fixture.New(t, fixture.Options{Name: "upgrade"}), r, current(t)}
		u.Use("", harness.Options{Nodes: 3, Binary: r.binary, Flags: []string{"--log-level", "info"}})
		underLoad(u, func(restart func(node *harness.Node, binary string, held bool)) {
			for _, node := range u.Cluster.Nodes {
				restart(node, u.binary, node.ID != 2) // one node's setting is enough
			}
			u.awaitLevels(true)
			restart(u.Cluster.Node(3), r.binary, false)
			restart(u.Cluster.Node(3), u.binary, false)
			u.awaitLevels(true)
			restart(u.Cluster.Node(1), u.binary, false)
			u.awaitLevels(false)
		})
	})
}

// A cluster has begun as 0.5, and nobody has ever raised a level. Its upgrade needs no operator either.
func TestRollingUpgradeOfAnOldCluster(t *testing.T) {
	t.Parallel()
	first, last := build(t, "0.5"), build(t, lastVersion(t))
	u := &upgrade{fixture.New(t, fixture.Options{Name: "old-cluster"}), last, current(t)}
	u.Use("", harness.Options{Nodes: 3, Binary: first.binary, Flags: []string{"--log-level", "info"}})
	u.CreateTopic("first", 1, 3)
	u.Must(u.Client.ProduceSync(u.Within(timeout), &kgo.Record{Topic: "first", Value: []byte("kept")}).FirstErr())
	replaceAll(u.Fixture, last.binary)
	underLoad(u, func(restart func(node *harness.Node, binary string, held bool)) {
		isOld := func(f operator.Feature) bool { return f.Name == "queue.version" && f.Level == 6 }
		if levels := u.levels(u.old); !slices.ContainsFunc(levels, isOld) {
			t.Fatalf("the cluster has the levels %+v: the test proves nothing", levels)
		}
		for _, node := range u.Cluster.Nodes {
			restart(node, u.binary, false)
		}
		u.awaitLevels(false)
	})
	if got := u.new("consume", "first", "--exit"); got != "kept\n" {
		t.Errorf("the topic of 0.5 has %q", got)
	}
}

// A controller of the last release raises no level while a node is down. The upgraded node must serve all the
// same, and ask again when that node is back.
func TestUpgradeWhileANodeIsDown(t *testing.T) {
	t.Parallel()
	first, last, binary := build(t, "0.5"), build(t, lastVersion(t)), current(t)
	m := newMistake(t, first.binary)
	replaceAll(m.Fixture, last.binary)
	u, upgraded, down := &upgrade{m.Fixture, last, binary}, m.Cluster.Nodes[0], m.Cluster.Nodes[2]
	stop(m.Fixture, down)
	replace(m.Fixture, upgraded, binary)
	m.write(upgraded.Address)
	m.Must(m.Cluster.Restore(m.Within(timeout), down))
	u.awaitLevels(true)
	m.checkWhole(binary)
}

// underLoad lets operate restart nodes. Meanwhile clients write, also in transactions, a consumer group
// reads, and workers empty a queue. No acknowledged record may be lost.
func underLoad(u *upgrade, operate func(restart func(node *harness.Node, binary string, held bool))) {
	const topic, partitions = "upgrade", 12
	f := u.Fixture
	f.CreateTopic(topic, partitions, 3)
	group := startGroup(f, topic)
	load, err := numbered.StartLoad(f.Context(), numbered.LoadConfig{
		Brokers: f.Brokers, Topic: topic, Partitions: partitions, Producers: 4, Rate: 2000, MaxFiller: 1000,
	})
	f.Must(err)
	f.Cleanup(load.Close)
	transfers, jobs := startTransfers(f), startJobs(u)
	workGoesOn := func() {
		for _, l := range append(jobs.workers, jobs.sender, transfers.loop) {
			l.goesOn(f)
		}
	}

	workGoesOn()
	operate(func(node *harness.Node, binary string, held bool) {
		setHold(node, held)
		replace(f, node, binary)
		run(u.T, "", binary, "cluster", "status", "--wait", timeout.String(), "--nodes", "3", "--brokers", node.Address)
		_, err := load.Wait(f.Within(timeout), load.Fault()) // every partition takes writes
		f.Must(err)
		workGoesOn()
	})
	workGoesOn() // at the new levels
	transfers.check(u)
	jobs.check(u)
	f.Must(load.Stop(f.Within(timeout)))
	checker, stored := load.Checker(), map[place]bool{}
	f.Must(f.Read(f.Within(timeout), topic, func(r *kgo.Record) {
		checker.Add(r.Partition, numbered.Stored{Offset: r.Offset, Value: r.Value})
		stored[place{r.Partition, r.Offset}] = true
	}))
	report := checker.Finish()
	f.Must(report.Err())
	f.Eventually("the group reads every record", timeout, func(context.Context) error { return group.missing(stored) })
	f.Logf("%d records were acknowledged, none was lost", report.Acknowledged)
}

// place is where a record is in a topic.
type place struct {
	partition int32
	offset    int64
}

// reader is the one member of a consumer group. It has the client's defaults.
type reader struct {
	mu   sync.Mutex
	seen map[place]bool
	err  error
}

func startGroup(f *fixture.Fixture, topic string) *reader {
	f.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(f.Brokers...), kgo.ConsumerGroup("readers"), kgo.ConsumeTopics(topic))
	f.Must(err)
	r := &reader{seen: map[place]bool{}}
	var polling sync.WaitGroup
	polling.Go(func() {
		for {
			fetches := client.PollFetches(f.Context())
			if fetches.IsClientClosed() || f.Context().Err() != nil {
				return
			}
			r.take(fetches)
		}
	})
	f.Cleanup(func() {
		client.Close()
		polling.Wait()
	})
	return r
}

func (r *reader) take(fetches kgo.Fetches) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fetches.EachError(func(_ string, partition int32, err error) {
		r.err = fmt.Errorf("the group reads partition %d: %w", partition, err)
	})
	fetches.EachRecord(func(record *kgo.Record) { r.seen[place{record.Partition, record.Offset}] = true })
}

// missing returns an error if the group has failed, or has not seen all of these records.
func (r *reader) missing(stored map[place]bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil {
		return r.err
	}
	missing := 0
	for p := range stored {
		if !r.seen[p] {
			missing++
		}
	}
	if missing > 0 {
		return fmt.Errorf("%d of %d records are missing", missing, len(stored))
	}
	return nil
}
