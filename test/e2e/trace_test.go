//go:build e2e && linux

package e2e

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/test/harness"
)

// The tests in this file check the brokers' system calls, because these show the real work on disk
// and network.

// traceSizes has the cluster sizes to test.
var traceSizes = []int{1, 3}

// payloadBytes is the size of all values that a test writes. They are random, so nothing can
// compress them.
const payloadBytes = 16 << 20

// The sizes of values. A batch holds at most 16 small values, or one large value.
const (
	// smallValue makes many batches, which need many index entries.
	smallValue = 4 << 10
	// largeValue is more than the journal takes. Smaller batches go to the journal as well while
	// other logs are busy, as they are for a moment after the start.
	largeValue = 128 << 10
)

// batchHeader is the size of a batch's header.
const batchHeader = 61

// meter counts the batches and fetches of a client.
type meter struct {
	mu       sync.Mutex
	batches  int64 // bytes of the batches written
	records  int   // in these batches
	read     int64 // bytes of the batches received
	sent     int   // fetch requests
	answered int   // fetch responses
}

func (m *meter) OnProduceBatchWritten(_ kgo.BrokerMetadata, _ string, _ int32, b kgo.ProduceBatchMetrics) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.batches += int64(b.CompressedBytes) + batchHeader
	m.records += b.NumRecords
}

func (m *meter) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, b kgo.FetchBatchMetrics) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.read += int64(b.CompressedBytes) + batchHeader
}

func (m *meter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if key == int16(kmsg.Fetch) && err == nil {
		m.sent++
	}
}

func (m *meter) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if key == int16(kmsg.Fetch) && err == nil {
		m.answered++
	}
}

// fetches returns the number of fetch requests and of their responses.
func (m *meter) fetches() (sent, answered int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.sent, m.answered
}

// fill writes payloadBytes of random values with acks=all and returns the bytes of their batches.
func fill(t *testing.T, c *harness.Cluster, topic string, valueBytes int) int64 {
	t.Helper()
	m := &meter{}
	cl := client(t, c, kgo.WithHooks(m), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(5*time.Millisecond), kgo.ProducerBatchMaxBytes(int32(valueBytes)+60<<10))
	random := rand.NewChaCha8([32]byte{1})
	records := make([]*kgo.Record, payloadBytes/valueBytes)
	for i := range records {
		value := make([]byte, valueBytes)
		_, _ = random.Read(value) // never fails
		records[i] = &kgo.Record{Value: value}
	}
	must(t, cl.ProduceSync(within(t), records...).FirstErr())
	cl.Close()
	eventually(t, "the meter has all batches", func() bool { // the client calls it in the background
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.records >= len(records)
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.batches < payloadBytes || m.batches > payloadBytes*102/100 {
		t.Fatalf("batches of %d bytes for a payload of %d: the client does not do what this test assumes", m.batches, payloadBytes)
	}
	return m.batches
}

// TestBytesAreWrittenOncePerNode checks that the Raft log is the partition's log: a large batch is
// written to one file.
func TestBytesAreWrittenOncePerNode(t *testing.T) {
	for _, nodes := range traceSizes {
		t.Run(fmt.Sprintf("%d nodes", nodes), func(t *testing.T) {
			c := start(t, nodes)
			createTopic(t, c, "once", 1)
			produce(t, client(t, c), "once", "there is a leader")
			tracers := trace(t, c)
			batches, id := fill(t, c, "once", largeValue), topicID(t, c, "once")
			eventually(t, "every node has all", func() bool { return allStored(t, c, id, batches) })
			for _, tr := range tracers {
				written := map[string]int64{} // by path
				for _, call := range tr.stop(t) {
					switch {
					case call.name == "mmap" && call.on(".log"), strings.HasPrefix(call.name, "io_uring"):
						t.Errorf("%s writes in a way that this test does not see: %v", tr.node.Name, &call)
					case call.isWrite() && call.on("") || call.name == "copy_file_range":
						written[call.files[len(call.files)-1]] += call.n
					}
				}
				checkWritten(t, tr.node, written, batches)
			}
		})
	}
}

func checkWritten(t *testing.T, n *harness.Node, written map[string]int64, batches int64) {
	t.Helper()
	var logs, other int64
	files := 0 // files with at least one percent of the records
	for path, bytes := range written {
		if !strings.HasSuffix(path, ".log") {
			other += bytes
			continue
		}
		logs += bytes
		if bytes > batches/100 {
			files++
		}
	}
	t.Logf("%s: %.4f bytes to segments per byte of batches, %.4f to other files", n.Name, ratio(logs, batches), ratio(other, batches))
	if logs < batches || logs > batches*105/100 {
		t.Errorf("%s wrote %d bytes to segments for batches of %d: not once", n.Name, logs, batches)
	}
	if files != 1 {
		t.Errorf("%s wrote the records to %d files, want one: %v", n.Name, files, written)
	}
	if other > batches*5/100 {
		t.Errorf("%s wrote %d bytes to other files for batches of %d: %v", n.Name, other, batches, written)
	}
}

func ratio(a, b int64) float64 { return float64(a) / float64(b) }

// allStored says whether the segments of a topic have this size on every node. The last node may be
// behind, because a majority is enough for an acknowledgement.
func allStored(t *testing.T, c *harness.Cluster, topicID string, batches int64) bool {
	t.Helper()
	for _, n := range c.Nodes {
		var stored int64
		for _, name := range segments(t, n, topicID) {
			info, err := os.Stat(name)
			must(t, err)
			stored += info.Size()
		}
		if stored < batches {
			return false
		}
	}
	return true
}

// TestIdleLongPollDoesNothing checks that a waiting fetch at the end of a partition causes no work.
func TestIdleLongPollDoesNothing(t *testing.T) {
	for _, nodes := range traceSizes {
		t.Run(fmt.Sprintf("%d nodes", nodes), func(t *testing.T) {
			c := start(t, nodes)
			createTopic(t, c, "idle", 1)
			producer := client(t, c)
			produce(t, producer, "idle", "first")
			m := &meter{}
			consumer := client(t, c, kgo.WithHooks(m), kgo.FetchMaxWait(10*time.Minute), kgo.FetchMinBytes(1),
				kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"idle": {0: kgo.NewOffset().At(0)}}))
			wantValues(t, consumer.PollFetches(within(t)).Records(), 0, "first")
			waiting := func() bool { sent, answered := m.fetches(); return sent == answered+1 }
			eventually(t, "a fetch waits", waiting)
			sent, _ := m.fetches()

			checkIdle(t, c)
			if after, _ := m.fetches(); after != sent || !waiting() {
				t.Errorf("%d fetch requests before, %d after: it was not one that waited", sent, after)
			}
			// Prove that the trace works, and that a commit ends the fetch.
			tracers := trace(t, c)
			produce(t, producer, "idle", "second")
			wantValues(t, consumer.PollFetches(within(t)).Records(), 1, "second")
			for _, tr := range tracers {
				if touched, _ := work(tr.node, tr.stop(t)); tr.node.ID == leaderOf(t, c, "idle") && len(touched) == 0 {
					t.Errorf("%s wrote a record and strace shows nothing", tr.node.Name)
				}
			}
		})
	}
}

// work returns the calls on the files of partitions and the calls that send to clients.
func work(n *harness.Node, calls []call) (files, clients []call) {
	for _, c := range calls {
		switch {
		case c.on(".log") || c.on(".index"):
			files = append(files, c)
		case c.sends() && c.to(n.Address):
			clients = append(clients, c)
		}
	}
	return files, clients
}

// checkIdle checks that the nodes come to rest. The slowest node may still be storing entries that
// the others have acknowledged, so one of several periods without work is enough.
func checkIdle(t *testing.T, c *harness.Cluster) {
	t.Helper()
	const period, periods = 3 * time.Second, 4
	var busy []string
	for range periods {
		tracers := trace(t, c)
		<-time.After(period) // the observed period; there is nothing to wait for
		busy = nil
		for _, tr := range tracers {
			busy = append(busy, notIdle(tr.node, tr.stop(t))...)
		}
		if len(busy) == 0 {
			return
		}
	}
	t.Errorf("no period of %v without work; in the last one:\n%s", period, strings.Join(busy, "\n"))
}

// notIdle describes the calls that a node without work does not make.
func notIdle(n *harness.Node, calls []call) []string {
	files, clients := work(n, calls)
	var busy []string
	for _, c := range files {
		busy = append(busy, fmt.Sprintf("%s called %v", n.Name, &c))
	}
	// One answer may belong to a request that the client sends by itself, such as Metadata.
	if len(clients) > 2 {
		busy = append(busy, fmt.Sprintf("%s wrote to clients %d times", n.Name, len(clients)))
	}
	return busy
}

func leaderOf(t *testing.T, c *harness.Cluster, topic string) int32 {
	t.Helper()
	topics, err := admin(t, c).ListTopics(within(t), topic)
	must(t, err)
	return topics[topic].Partitions[0].Leader
}

// topicID returns a topic's id in the form of the directory names.
func topicID(t *testing.T, c *harness.Cluster, topic string) string {
	t.Helper()
	topics, err := admin(t, c).ListTopics(within(t), topic)
	must(t, err)
	id := topics[topic].ID
	return hex.EncodeToString(id[:])
}

// TestColdFetchLeavesBySendfile reads records that are neither in the memory of the brokers, which
// were restarted, nor in the page cache.
func TestColdFetchLeavesBySendfile(t *testing.T) {
	for _, nodes := range traceSizes {
		t.Run(fmt.Sprintf("%d nodes", nodes), func(t *testing.T) {
			c := start(t, nodes)
			createTopic(t, c, "cold", 1, "segment.bytes", fmt.Sprint(payloadBytes/4))
			batches, id := fill(t, c, "cold", smallValue), topicID(t, c, "cold")
			eventually(t, "every node has all", func() bool { return allStored(t, c, id, batches) })
			for _, n := range c.Nodes {
				must(t, n.Kill())
			}
			must(t, c.Start(within(t)))
			// Every few seconds after its start a node reads some segments to verify them.
			eventually(t, "brokers send the segments without reading them into their memory", func() bool {
				for _, n := range c.Nodes {
					must(t, harness.Evict(filepath.Join(n.DataDir, "logs", id+"-0")))
				}
				return fetchCold(t, c, batches) <= batches/100
			})
		})
	}
}

// fetchCold requires that the batches of topic cold leave by sendfile. It returns how many bytes of
// segments the brokers have read meanwhile.
func fetchCold(t *testing.T, c *harness.Cluster, batches int64) (read int64) {
	t.Helper()
	m := &meter{}
	disk := diskRead(t, c)
	tracers := trace(t, c)
	// A fetch may read a block of batch headers to find its position. The size of the fetch
	// decides how much that is relative to the records.
	consumer := client(t, c, kgo.WithHooks(m), kgo.FetchMaxPartitionBytes(4<<20),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"cold": {0: kgo.NewOffset().At(0)}}))
	defer consumer.Close()
	for read := 0; read < payloadBytes/smallValue; {
		fetches := consumer.PollFetches(within(t))
		must(t, fetches.Err())
		read += fetches.NumRecords()
	}
	var sent, written int64
	for _, tr := range tracers {
		for _, call := range tr.stop(t) {
			switch {
			case call.name == "sendfile" && call.on(".log") && call.to(tr.node.Address):
				sent += call.n
			case (call.reads() || call.name == "mmap") && call.on(".log"):
				read += call.n
			case call.sends() && call.to(tr.node.Address):
				written += call.n
			}
		}
	}
	t.Logf("batches of %d bytes: %.4f sent by sendfile, %.4f read, %.4f written to clients; %.4f from the disk",
		batches, ratio(sent, batches), ratio(read, batches), ratio(written, batches),
		ratio(diskRead(t, c)-disk, batches))
	// Leadership returns to the preferred leader during the test. The consumer may then
	// drop an answer of the old leader and fetch the same batches again.
	if m.read < batches || m.read > batches*101/100 {
		t.Errorf("the consumer got batches of %d bytes, written were %d", m.read, batches)
	}
	if sent < batches*99/100 {
		t.Errorf("%d bytes left by sendfile, want the %d of all batches", sent, batches)
	}
	if written > batches/100 {
		t.Errorf("brokers wrote %d bytes to clients besides the records", written)
	}
	return read
}

// diskRead returns the bytes that the nodes have read from the disk.
func diskRead(t *testing.T, c *harness.Cluster) int64 {
	t.Helper()
	var total int64
	for _, n := range c.Nodes {
		used, err := harness.ReadIO(n.PID())
		must(t, err)
		total += used.DiskRead
	}
	return total
}

// segments returns the paths of the segments of a topic's only partition on a node, at least one.
func segments(t *testing.T, n *harness.Node, topicID string) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(n.DataDir, "logs", topicID+"-0", "*.log"))
	must(t, err)
	if len(names) == 0 {
		t.Fatalf("%s has no segments of topic %s under %s", n.Name, topicID, n.DataDir)
	}
	return names
}
