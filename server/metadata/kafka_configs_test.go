package metadata

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/kafkaerr"
)

// The topic configs of Kafka 3.0 to 4.4, from its classes TopicConfig and LogConfig. Each has a
// value that Kafka accepts.
const (
	kafkaConfigsThatWork = `cleanup.policy=compact,delete compression.gzip.level=5 compression.lz4.level=5
		compression.type=zstd compression.zstd.level=5 delete.retention.ms=1 file.delete.delay.ms=1
		flush.messages=9223372036854775807 flush.ms=9223372036854775807 index.interval.bytes=1
		internal.segment.bytes=100 local.retention.bytes=1 local.retention.ms=1 max.compaction.lag.ms=2
		max.decompressed.message.bytes=1000000 max.message.bytes=1 message.timestamp.after.max.ms=1
		message.timestamp.before.max.ms=1 message.timestamp.difference.max.ms=1
		message.timestamp.type=LogAppendTime min.cleanable.dirty.ratio=0.1 min.compaction.lag.ms=1
		min.insync.replicas=2 remote.log.copy.disable=true remote.log.delete.on.disable=true
		remote.storage.enable=false retention.bytes=1 retention.ms=1 segment.bytes=1048576 segment.ms=1`
	kafkaConfigsWithoutEffect = `errors.deadletterqueue.group.enable=true follower.replication.throttled.replicas=*
		leader.replication.throttled.replicas=0:1 message.downconversion.enable=true message.format.version=2.8-IV1
		preallocate=true remote.copy.lag.bytes=1 remote.copy.lag.ms=-1 segment.index.bytes=1024 segment.jitter.ms=1
		unclean.leader.election.enable=true`
)

// The rule of docs/kafka.md: each config is accepted. It works, or says that it has no effect.
func TestTopicConfigsOfKafka(t *testing.T) {
	w := newWorld(t, 1)
	var all []string
	for list, works := range map[string]bool{kafkaConfigsThatWork: true, kafkaConfigsWithoutEffect: false} {
		for config := range strings.FieldsSeq(list) {
			name, value, _ := strings.Cut(config, "=")
			all = append(all, name, value)
			w.create(name, 1, 1, name, value)
			if read := writable(w, onTopic, name); read[slices.Index(read, name)+1] != value {
				t.Errorf("%s is not shown: %v", config, read)
			}
			doc := topicConfigs.find(name).Doc
			idle := strings.HasPrefix(doc, kafkaerr.HasNoEffect) || strings.HasPrefix(doc, kafkaerr.KeptForTools)
			if works == idle {
				t.Errorf("%s works: %v, but its Doc is %q", name, works, doc)
			}
		}
	}
	w.create("all", 1, 1, all...)
	r := w.tryCreate(topicRequest("t", 1, 1, "redpanda.remote.read", "true"))
	if r.ErrorCode != kerr.InvalidConfig.Code {
		t.Errorf("a config of another vendor: code %d", r.ErrorCode)
	}
}

func TestTimestampDifference(t *testing.T) {
	const before, after = "message.timestamp.before.max.ms", "message.timestamp.after.max.ms"
	w := newWorld(t, 1)
	for _, c := range []struct {
		configs map[string]string
		want    [2]int64
	}{
		{map[string]string{configTimestampDifference: "5"}, [2]int64{5, 5}},
		{map[string]string{configTimestampDifference: "5", before: "7", after: maxLong}, [2]int64{7, 5}},
		{map[string]string{before: "7"}, [2]int64{7, 3_600_000}},
	} {
		config := w.decider.resolver.TopicConfig(w.image, &Topic{Configs: c.configs})
		if got := [2]int64{config.TimestampBeforeMaxMs, config.TimestampAfterMaxMs}; got != c.want {
			t.Errorf("%v: %v, want %v", c.configs, got, c.want)
		}
	}
}
