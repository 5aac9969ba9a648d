package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/human"
	"balsa/internal/safetext"
)

// checkTopic looks at the topic before anything is sent, and returns its number of partitions, or 0
// if that is unknown. A missing topic is no error, because the first record may create it. But its
// name may be a typo, so the user is told.
func (c *produceCmd) checkTopic(ctx context.Context, std *streams, client *kgo.Client, tally *tally) (int, error) {
	limited, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	partitions, err := countPartitions(limited, client, c.Topic)
	if err == nil && int(c.Partition) >= partitions {
		return 0, noSuchPartition(c.Topic, c.Partition)
	}
	if !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return partitions, nil // producing reports other errors
	}
	all, _ := kadm.NewClient(client).ListTopics(limited)
	near := nearest(c.Topic, all.Names())
	if near != "" && std.typed {
		return 0, confirm(ctx, std, fmt.Sprintf("there is no topic %s, but there is %s; create %[1]s?", c.Topic, near))
	}
	tally.onFirst = func() {
		if near != "" {
			warnf(std, "created the new topic %s; did you mean %s?", c.Topic, near)
		} else {
			fmt.Fprintf(std.err, "created the new topic %s\n", c.Topic)
		}
	}
	return 0, nil
}

// countPartitions asks for a topic without creating it, which kadm would do with a producer's client.
func countPartitions(ctx context.Context, client *kgo.Client, topic string) (int, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return 0, err
	}
	for _, found := range response.Topics {
		return len(found.Partitions), kerr.ErrorForCode(found.ErrorCode)
	}
	return 0, kerr.UnknownTopicOrPartition
}

// copyTarget is a topic that gets records with the times and partitions of another one, by --input
// json. It warns where a copy differs from its original in a way that would be noticed late.
type copyTarget struct {
	std        *streams
	topic      string
	partitions int
	retention  time.Duration // 0: the topic keeps old records, or the user was warned

	partitionsOf func(topic string) int // 0 for a topic that does not exist
	keeps        map[string]bool        // by the topic of a line: whether its partitions are kept
	guessed      bool                   // the partitions of an unknown topic were kept
	highest      int32                  // of the partitions that were kept
}

func (c *produceCmd) newCopyTarget(ctx context.Context, std *streams, client *kgo.Client, partitions int) *copyTarget {
	t := &copyTarget{std: std, topic: c.Topic, partitions: partitions, keeps: map[string]bool{}}
	t.partitionsOf = func(topic string) int {
		limited, cancel := context.WithTimeout(ctx, c.Timeout)
		defer cancel()
		count, _ := countPartitions(limited, client, topic)
		return count
	}
	if c.ByKey || c.Partition >= 0 {
		t.partitions = 0
	}
	limited, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	admin := kadm.NewClient(client)
	if configs, err := topicConfigs(limited, admin, c.Topic); err == nil {
		t.retention = configs.retention()
	} else {
		t.retention = brokerRetention(limited, admin)
	}
	return t
}

// brokerRetention returns the retention of a topic that does not exist yet. If the user may not see
// it, Kafka's default is the best guess.
func brokerRetention(ctx context.Context, admin *kadm.Client) time.Duration {
	const kafkaDefault = 7 * human.Day
	cluster, err := admin.BrokerMetadata(ctx)
	if err != nil || len(cluster.Brokers) == 0 {
		return kafkaDefault
	}
	described, _ := admin.DescribeBrokerConfigs(ctx, cluster.Brokers[0].NodeID)
	for _, broker := range described {
		if millis, err := strconv.ParseInt(newConfigValues(broker).all["log.retention.ms"], 10, 64); err == nil {
			return millisOfRetention(millis)
		}
	}
	return kafkaDefault
}

// place gives a record the partition that its line names, if the record is to stay there.
func (t *copyTarget) place(record *kgo.Record, from origin) {
	if age := time.Since(record.Timestamp); t.retention > 0 && !record.Timestamp.IsZero() && age > t.retention {
		warnf(t.std, "a record is %s old, and topic %s deletes records after %s; `balsa topic alter %s --config retention.ms=-1` keeps them, if it is run at once",
			human.Roughly(age), t.topic, human.Words(t.retention), safetext.Arguments(t.topic))
		t.retention = 0
	}
	if from.partition < 0 || t.partitions < 2 || !t.keepsPartitionsOf(from.topic) {
		return
	}
	if int(from.partition) >= t.partitions {
		warnf(t.std, "topic %s has no partition %d, so the keys choose the partitions from here on", t.topic, from.partition)
		t.partitions = 0
		return
	}
	record.Partition, t.highest = from.partition, max(t.highest, from.partition)
}

// keepsPartitionsOf is false for a source with another number of partitions: its keys belong
// elsewhere in the target. A source that does not exist here is taken for the original of a backup.
func (t *copyTarget) keepsPartitionsOf(source string) bool {
	const maxSources = 1000
	keeps, known := t.keeps[source]
	if known || len(t.keeps) == maxSources || source == "" {
		return keeps
	}
	partitions := t.partitionsOf(source)
	t.guessed = t.guessed || partitions == 0 || source == t.topic
	t.keeps[source] = partitions == 0 || partitions == t.partitions
	return t.keeps[source]
}

// finish warns if the target seems to have more partitions than the source had.
func (t *copyTarget) finish() {
	if t.guessed && int(t.highest) < t.partitions-1 {
		warnf(t.std, "the records kept their partitions, 0 to %d, but topic %s has %d; if their old topic had fewer, send them with --by-key",
			t.highest, t.topic, t.partitions)
	}
}

// partitioner sends a record to the partition that it names. A record with a negative one goes where
// the client's default would send it.
type partitioner struct{ kgo.Partitioner }

func newPartitioner() kgo.Partitioner {
	return partitioner{kgo.UniformBytesPartitioner(64<<10, true, true, nil)}
}

// ForTopic implements [kgo.Partitioner].
func (p partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	usual, _ := p.Partitioner.ForTopic(topic).(kgo.TopicBackupPartitioner)
	return topicPartitioner{usual}
}

type topicPartitioner struct{ kgo.TopicBackupPartitioner }

// RequiresConsistency implements [kgo.TopicPartitioner].
func (p topicPartitioner) RequiresConsistency(r *kgo.Record) bool {
	return r.Partition >= 0 || p.TopicBackupPartitioner.RequiresConsistency(r)
}

// PartitionByBackup implements [kgo.TopicBackupPartitioner].
func (p topicPartitioner) PartitionByBackup(r *kgo.Record, n int, backup kgo.TopicBackupIter) int {
	if r.Partition >= 0 {
		return int(r.Partition)
	}
	return p.TopicBackupPartitioner.PartitionByBackup(r, n, backup)
}
