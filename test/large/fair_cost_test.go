//go:build large

package large

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/testenv"
	"balsa/protocol/rules/keylimit"
	"balsa/test/harness"
)

var fairCost = flag.Int("fair-cost", 0, "messages that TestFairCost receives in each measurement; 0: it is skipped")

// layout says how the messages of a measurement lie in their batches.
type layout struct {
	batchBytes int32
	mixed      bool // each message has one of 1,000 keys at random; else 40 keys send one after another
}

// TestFairCost measures the processor time of a node that delivers from a plain and from a fair queue.
// A worker receives 50 messages at a time.
func TestFairCost(t *testing.T) {
	if *fairCost == 0 {
		testenv.Skip(t, "it is a measurement: see -fair-cost")
	}
	codecs := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	for name, codec := range codecs {
		for shape, l := range map[string]layout{"16K": {16 << 10, false}, "200K": {200 << 10, false}, "mixed": {16 << 10, true}} {
			t.Run(name+"-"+shape, func(t *testing.T) {
				plain, fair := deliveryCost(t, false, codec, l), deliveryCost(t, true, codec, l)
				t.Logf("plain %v, fair %v: %.1f times", plain, fair, float64(fair)/float64(plain))
			})
		}
	}
}

func deliveryCost(t *testing.T, fair bool, codec kgo.CompressionCodec, l layout) (cost time.Duration) {
	t.Run(fmt.Sprint("fair=", fair), func(t *testing.T) {
		const keys = 40
		b := &backlog{suite: startSuite(t, harness.Options{Nodes: 1})}
		b.CreateTopic(topic, 1, 1, "cleanup.policy=ack")
		b.configureGroup(fmt.Sprint(keylimit.ConfigFair, "=", fair))
		random, all := rand.New(rand.NewPCG(1, 2)), 2**fairCost
		producer := b.producer(kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(l.batchBytes))
		b.writeWith(producer, all, func(i int, r *kgo.Record) {
			if r.Key = fmt.Append(nil, i*keys/all); l.mixed {
				r.Key = fmt.Append(nil, random.IntN(1000))
			}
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
