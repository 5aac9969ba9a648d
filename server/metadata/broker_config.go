package metadata

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/raft"
)

// CleanerConfig is the configuration of log compaction on one broker. Comments give the names of
// the configs.
type CleanerConfig struct {
	Threads        int           // log.cleaner.threads
	Buffer         int64         // log.cleaner.dedupe.buffer.size: bytes for all threads together
	Backoff        time.Duration // log.cleaner.backoff.ms: the pause while there is nothing to compact
	BytesPerSecond float64       // log.cleaner.io.max.bytes.per.second, read and written; no bound if not positive
}

// CleanerConfig returns the current configuration of compaction on the resolver's broker.
func (r *Resolver) CleanerConfig(img *Image) CleanerConfig {
	number := func(name string) int64 { return mustNumber(name, r.BrokerValue(img, name)) }
	return CleanerConfig{
		Threads:        int(number(configCleanerThreads)),
		Buffer:         number(configCleanerBuffer),
		Backoff:        milliseconds(number(configCleanerBackoff)),
		BytesPerSecond: mustFloat(configCleanerRate, r.BrokerValue(img, configCleanerRate)),
	}
}

// ProducerIDExpiry returns the current producer.id.expiration.ms of the resolver's broker.
func (r *Resolver) ProducerIDExpiry(img *Image) time.Duration {
	return milliseconds(mustNumber(configProducerIDExpiry, r.BrokerValue(img, configProducerIDExpiry)))
}

// milliseconds converts a number of ms. Numbers that are too large become the longest
// time.Duration.
func milliseconds(ms int64) time.Duration {
	const most = int64(1<<63-1) / int64(time.Millisecond)
	return time.Duration(min(ms, most)) * time.Millisecond
}

// MinCleanerBuffer is the least memory of a cleaner thread in bytes, as in Kafka.
const MinCleanerBuffer = 1 << 20

// checkCleaner refuses dynamic configs that leave a cleaner thread less than MinCleanerBuffer. It
// assumes that the other brokers have the same static configs as this one. If they have not, a
// thread may get less, so users of CleanerConfig must cope with that.
func (d *Decider) checkCleaner(img *Image, broker raft.NodeID, configs map[string]string) *failure {
	levels := []map[string]string{configs}
	if broker != raft.NoNode {
		levels = append(levels, img.BrokerConfigs[raft.NoNode])
	}
	effective := func(name string) int64 {
		for _, set := range levels {
			if v, ok := set[name]; ok {
				return mustNumber(name, v)
			}
		}
		return mustNumber(name, d.resolver.unsetValue(img, brokerConfigs.byName[name]))
	}
	_, threads := configs[configCleanerThreads]
	_, buffer := configs[configCleanerBuffer]
	if (threads || buffer) && effective(configCleanerBuffer)/effective(configCleanerThreads) < MinCleanerBuffer {
		return failf(kerr.InvalidRequest, "%s must be at least 1MB per cleaner thread.", configCleanerBuffer)
	}
	return nil
}
