//go:build compat

package compat

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/fixture"
	"balsa/test/harness"
	"balsa/test/internal/numbered"
)

// TestRollingUpgrade upgrades a cluster of the last release node by node, as
// docs/upgrade.md describes it, except that one node is killed. Meanwhile clients write, also in
// transactions, a consumer group reads, and workers empty a queue. No acknowledged record is lost.
func TestRollingUpgrade(t *testing.T) {
	withLastRelease(t, func(t *testing.T, r release) { upgradeUnderLoad(t, r, current(t)) })
}

func upgradeUnderLoad(t *testing.T, old release, binary string) {
	const topic, partitions = "upgrade", 12
	f := fixture.New(t, fixture.Options{Name: "upgrade"})
	f.Use("", harness.Options{Nodes: 3, Binary: old.binary, Flags: []string{"--log-level", "info"}})
	f.CreateTopic(topic, partitions, 3)
	group := startGroup(f, topic)
	load, err := numbered.StartLoad(f.Context(), numbered.LoadConfig{
		Brokers: f.Brokers, Topic: topic, Partitions: partitions, Producers: 4, Rate: 2000, MaxFiller: 1000,
	})
	f.Must(err)
	f.Cleanup(load.Close)
	u := &upgrade{f, old, binary}
	transfers, jobs := startTransfers(f), startJobs(u)
	workGoesOn := func() {
		for _, l := range append(jobs.workers, jobs.sender, transfers.loop) {
			l.goesOn(f)
		}
	}

	workGoesOn()
	for _, node := range f.Cluster.Nodes {
		replace(f, node, binary)
		run(t, "", binary, "cluster", "status", "--wait", timeout.String(), "--nodes", "3", "--brokers", node.Address)
		_, err := load.Wait(f.Within(timeout), load.Fault()) // every partition takes writes
		f.Must(err)
		workGoesOn()
	}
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
