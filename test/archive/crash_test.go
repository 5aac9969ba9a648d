//go:build archive

package archive

import (
	"context"
	"flag"
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/timers"
	"balsa/test/archive/stores"
	"balsa/test/harness"
	"balsa/test/internal/lossy"
	"balsa/test/internal/numbered"
)

var (
	rounds = flag.Int("rounds", 30, "faults of nodes for each store; 30 has each with each fault of the store. The short form has 6")
	rate   = flag.Int("rate", 400, "records per second during these faults")
)

// storeFaults has one element more than nodeFaults, so that all pairs come up in turn.
var storeFaults = []stores.Faults{
	{}, {DropPuts: true}, {Unavailable: 0.5}, {Outage: true}, {Delay: 700 * time.Millisecond}, {Hang: true},
}

// nodeFaults end or stop nodes. The caller starts those that have ended.
var nodeFaults = []struct {
	name  string
	cause func(c *crashes, victim *harness.Node)
}{
	{"kill one", func(c *crashes, victim *harness.Node) { c.Must(victim.Kill()) }},
	{"cut the power of all", func(c *crashes, _ *harness.Node) { c.Must(c.disks.CutPower(c.Cluster.Nodes, c.Rand, &c.loss)) }},
	{"pause one", func(c *crashes, victim *harness.Node) {
		c.Must(victim.Pause())
		time.Sleep(c.Random(6 * time.Second))
		c.Must(victim.Signal(syscall.SIGCONT))
	}},
	{"cut the power of one", func(c *crashes, victim *harness.Node) {
		c.Must(c.disks.CutPower([]*harness.Node{victim}, c.Rand, &c.loss))
	}},
	{"kill all", func(c *crashes, _ *harness.Node) { c.Must(c.Cluster.Close()) }},
}

// crashes is a cluster on disks that can lose their unsynced writes.
type crashes struct {
	*suite
	proxy *stores.Proxy // nil before a folder
	disks lossy.Disks
	loss  lossy.Loss
}

// TestCrash runs a numbered load on a tiered topic while the nodes and the store fail. At
// the end no disk has a record, and the archive must have each once. So must the backup.
func TestCrash(t *testing.T) {
	eachStore(t, kinds("seaweedfs"), func(s *suite) {
		const topic, partitions = "crash", 6
		c := &crashes{suite: s, disks: lossy.Disks{}}
		if s.store.Endpoint != "" {
			c.proxy = stores.NewProxy(s, s.store)
			s.store = c.proxy.Store
		}
		// The cache is small, so that each replay needs the store.
		options := s.options(3, "--backup", "--archive-cache-bytes", "4MiB")
		c.disks.Under(s.T)(&options)
		s.Use("", options)
		s.createTiered(topic, partitions)
		load := s.startLoad(topic, partitions, *rate)
		s.AwaitArchived(topic)
		endReplays := s.replayMeanwhile(topic, load)
		n := *rounds
		if testing.Short() {
			n = len(storeFaults)
		}
		for round := range n {
			// On a busy machine the faults would end every upload, and later ones would hit no other step.
			if c.round(round, load); round%4 == 3 && !testing.Short() {
				s.AwaitArchived(topic)
			}
		}
		s.Must(load.Stop(s.Within(waitTimeout)))
		s.AwaitArchived(topic)
		replays := endReplays()
		report := s.check(topic, load.Checker())
		s.Logf("%d faults, %d replays meanwhile; of the unsynced writes: %+v", n, replays, c.loss)
		s.Logf("%d acknowledged records, %d in the archive: none lost, doubled, reordered or moved", report.Acknowledged, report.Records)
		s.awaitBackup()
		s.awaitComplete()
		s.Must(s.Cluster.Close()) // the nodes must end before their disks
		s.run("restored", func(s *suite) {
			s.restore(s.withoutArchive(1))
			s.check(topic, load.Checker())
		})
	})
}

// round lets nodes fail while the store fails. Producers must not depend on the store.
func (c *crashes) round(round int, load *numbered.Load) {
	c.Helper()
	ofStore, ofNodes := storeFaults[round%len(storeFaults)], nodeFaults[round%len(nodeFaults)]
	victim := c.Cluster.Nodes[c.Rand.IntN(len(c.Cluster.Nodes))]
	c.Logf("round %d: %s (%s), store %+v", round, ofNodes.name, victim.Name, ofStore)
	heal := c.ail(ofStore)
	time.Sleep(time.Second + c.Random(2*time.Second))
	if len(c.Cluster.PIDs()) < len(c.Cluster.Nodes) {
		c.Fatal("a node has ended by itself")
	}
	ofNodes.cause(c, victim)
	time.Sleep(c.Random(time.Second))
	for _, n := range c.Cluster.Nodes {
		if !n.Running() {
			c.Must(n.Start())
		}
	}
	c.Must(c.Cluster.WaitServing(c.Within(waitTimeout)))
	c.flowing(load)
	heal()
	time.Sleep(c.Random(2 * time.Second))
}

// ail makes the store fail. A folder has one fault: it is gone, as if it were not mounted.
func (c *crashes) ail(f stores.Faults) (heal func()) {
	c.Helper()
	switch folder := c.store.Location; {
	case c.proxy != nil:
		c.proxy.Set(f)
		return func() { c.proxy.Set(stores.Faults{}) }
	case f.Outage || f.Hang:
		c.Must(os.Rename(folder, folder+"-away"))
		return func() { c.Must(os.Rename(folder+"-away", folder)) }
	}
	return func() {}
}

// replayMeanwhile reads the topic from offset 0 again and again. A replay may wait, but it must get
// no wrong record and no final error. end returns the number of replays.
func (s *suite) replayMeanwhile(topic string, load *numbered.Load) (end func() int) {
	ctx, cancel := context.WithCancel(s.Context())
	done, replays := make(chan struct{}), 0
	go func() { // ends with ctx
		defer close(done)
		for timers.Sleep(ctx, 2*time.Second) {
			if err := s.replay(ctx, topic, load); err != nil {
				s.Errorf("replay during the faults: %v", err)
				return
			}
			replays++
		}
	}()
	end = func() int {
		cancel()
		<-done
		return replays
	}
	s.Cleanup(func() { end() })
	return end
}

func (s *suite) replay(ctx context.Context, topic string, load *numbered.Load) error {
	var records []*kgo.Record
	if err := s.Read(ctx, topic, func(r *kgo.Record) { records = append(records, r) }); err != nil && ctx.Err() == nil {
		return fmt.Errorf("after %d records: %w", len(records), err)
	}
	checker := load.CheckerAsOf(time.Time{})
	for _, r := range records {
		checker.Add(r.Partition, numbered.Stored{Offset: r.Offset, Value: r.Value})
	}
	return checker.Finish().Err()
}
