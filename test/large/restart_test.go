//go:build large

package large

import (
	"flag"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/testenv"
	"balsa/test/harness"
)

var (
	restartBytes      = flag.Int64("restart-bytes", 10<<30, "how much TestRestart writes")
	restartPartitions = flag.Int("restart-partitions", 100, "to how many partitions TestRestart writes")
)

// TestRestart kills a node with much data and starts it again, with and without the data in the
// page cache. It reports how long it takes until the node serves and every partition accepts a
// write, and how much the node reads for that.
func TestRestart(t *testing.T) {
	if *seeds != "" {
		testenv.Skip(t, "it starts its own node")
	}
	s := startSuite(t, harness.Options{Nodes: 1})
	node := s.Cluster.Nodes[0]
	s.CreateTopic(topic, *restartPartitions, 1)
	s.fillBytes(*restartBytes)
	s.Must(node.Kill()) // not Stop, because a clean shutdown makes the start faster
	for _, cold := range []bool{false, true} {
		if cold {
			s.Must(harness.Evict(node.DataDir))
		}
		serving, writing, io := s.restart(node)
		t.Logf("%d MiB in %d partitions, page cache cold: %v: serving after %v, every partition written to after %v; "+
			"read %.2f MiB by system calls, %.2f MiB from the disk (%.3f %% of the data)",
			*restartBytes>>20, *restartPartitions, cold, serving.Round(time.Millisecond), writing.Round(time.Millisecond),
			float64(io.ReadCalls)/(1<<20), float64(io.DiskRead)/(1<<20), 100*float64(io.DiskRead)/float64(*restartBytes))
		if io.ReadCalls > *restartBytes/100 || io.DiskRead > *restartBytes/100 {
			t.Errorf("a restart read more than 1 %% of the data: %+v", io)
		}
		s.Must(node.Kill())
	}
}

// fillBytes writes about n bytes, evenly over the partitions.
func (s *suite) fillBytes(n int64) {
	s.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.Cluster.Addresses()...), kgo.DefaultProduceTopic(topic),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	s.Must(err)
	defer cl.Close()
	value := make([]byte, 64<<10)
	for i := range value {
		value[i] = byte(s.Rand.Uint32())
	}
	for range n / int64(len(value)) {
		cl.Produce(s.Context(), &kgo.Record{Value: value}, func(_ *kgo.Record, err error) {
			if err != nil {
				s.Errorf("fill: %v", err)
			}
		})
	}
	s.Must(cl.Flush(s.Within(10 * time.Minute)))
}

// restart measures from the start of the process.
func (s *suite) restart(n *harness.Node) (serving, writing time.Duration, io harness.IO) {
	s.Helper()
	start := time.Now()
	s.Must(s.Cluster.Restore(s.Within(timeout), n))
	serving = time.Since(start)
	io, err := harness.ReadIO(n.PID())
	s.Must(err)
	cl, err := kgo.NewClient(kgo.SeedBrokers(n.Address), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	s.Must(err)
	defer cl.Close()
	records := make([]*kgo.Record, *restartPartitions)
	for i := range records {
		records[i] = &kgo.Record{Topic: topic, Partition: int32(i), Value: []byte("back")}
	}
	s.Must(cl.ProduceSync(s.Within(timeout), records...).FirstErr())
	return serving, time.Since(start), io
}
