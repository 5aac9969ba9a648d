//go:build queue

package queue

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/keylimit"
	"balsa/test/harness"
)

var fairCost = flag.Int("fair-cost", 0, "messages that TestFairCost receives in each measurement; 0: it is skipped")

// TestFairCost measures the processor time of a node that delivers from a plain and from a fair queue. Each
// of 40 keys has batches of its own, and a worker receives 50 messages at a time.
func TestFairCost(t *testing.T) {
	if *fairCost == 0 {
		t.Skip("it is a measurement: see -fair-cost")
	}
	codecs := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	for name, codec := range codecs {
		for _, batchBytes := range []int32{16 << 10, 200 << 10} {
			t.Run(fmt.Sprint(name, "-", batchBytes>>10, "K"), func(t *testing.T) {
				plain, fair := deliveryCost(t, false, codec, batchBytes), deliveryCost(t, true, codec, batchBytes)
				t.Logf("plain %v, fair %v: %.1f times", plain, fair, float64(fair)/float64(plain))
			})
		}
	}
}

func deliveryCost(t *testing.T, fair bool, codec kgo.CompressionCodec, batchBytes int32) (cost time.Duration) {
	t.Run(fmt.Sprint("fair=", fair), func(t *testing.T) {
		const keys = 40
		b := &backlog{suite: startSuite(t, harness.Options{Nodes: 1})}
		b.CreateTopic(topic, 1, 1, "cleanup.policy=ack")
		b.configureGroup(fmt.Sprint(keylimit.ConfigFair, "=", fair))
		random, all := rand.New(rand.NewPCG(1, 2)), 2**fairCost
		producer := b.producer(kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(batchBytes))
		b.writeWith(producer, all, func(i int, r *kgo.Record) {
			r.Key = fmt.Append(nil, i*keys/all)
			r.Value = fmt.Appendf(nil, `{"task":"export","customer":%q,"report":"%x","format":"csv","notify":true}`, r.Key, random.Uint64())
		})
		worker := b.member(50)
		b.take(worker, 1) // it has joined
		before, err := harness.CPUTime(b.Cluster.PIDs()...)
		b.Must(err)
		b.take(worker, *fairCost)
		after, err := harness.CPUTime(b.Cluster.PIDs()...)
		b.Must(err)
		cost = after - before
	})
	return cost
}
