package recordcmd

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/internal/safetext"
)

// checkTopic looks at the topic before anything is sent, and returns its number of partitions, or 0
// if that is unknown. A missing topic is no error, because the first record may create it. But its
// name may be a typo, so the user is told.
func (c *ProduceCmd) checkTopic(ctx context.Context, std *cli.Streams, client *kgo.Client, tally *Tally) (int, error) {
	limited, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	topic, err := cli.LookAtTopic(limited, client, c.Topic, false)
	if topic.Mirror.ReadOnly() {
		return 0, cli.Failf("send the records to its source, or see `balsa mirror promote --help`",
			"topic %s is a %s, and takes no other records until it is promoted", c.Topic, topic.Mirror)
	}
	if err == nil && int(c.Partition) >= topic.Partitions {
		return 0, cli.NoSuchPartition(c.Topic, c.Partition)
	}
	if !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return topic.Partitions, nil // producing reports other errors
	}
	all, _ := kadm.NewClient(client).ListTopics(limited)
	near := cli.Suggest(c.Topic, all.Names())
	if near != "" && std.Typed {
		return 0, cli.Confirm(ctx, std,
			fmt.Sprintf("there is no topic %s, but there is %s; create %[1]s?", c.Topic, near))
	}
	tally.onFirst = func() {
		if near != "" {
			cli.Warnf(std, "created the new topic %s; did you mean %s?", c.Topic, near)
		} else {
			fmt.Fprintf(std.Err, "created the new topic %s\n", c.Topic)
		}
	}
	return 0, nil
}

// copyTarget is a topic that gets records with the times and partitions of another one, by --input
// json. It warns where a copy differs from its original in a way that would be noticed late.
type copyTarget struct {
	std        *cli.Streams
	topic      string
	partitions int // 0: the keys choose the partitions

	retention func() (time.Duration, bool) // see ProduceCmd.retention; nil: the age is not checked
	sources   func() kadm.TopicDetails     // the topics that the user can see
	byKey     kgo.TopicPartitioner         // nil after the warning about a key
	guessed   bool                         // the partitions of an unknown topic were kept
	highest   int32                        // of the partitions that were kept
}

func (c *ProduceCmd) newCopyTarget(
	ctx context.Context, std *cli.Streams, client *kgo.Client, partitions int,
) *copyTarget {
	t := &copyTarget{std: std, topic: c.Topic, partitions: partitions, byKey: kgo.StickyKeyPartitioner(nil).ForTopic(c.Topic)}
	// A request that names a source could be refused, but the list of all topics only leaves it
	// out.
	t.sources = sync.OnceValue(func() kadm.TopicDetails {
		limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.Timeout)
		defer cancel()
		all, _ := kadm.NewClient(client).ListTopics(limited)
		return all
	})
	if c.ByKey || c.Partition >= 0 {
		t.partitions = 0
	}
	if c.DropExpired {
		return t
	}
	t.retention = sync.OnceValues(func() (time.Duration, bool) {
		limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.Timeout)
		defer cancel()
		return c.retention(limited, client)
	})
	return t
}

// retention returns the retention of the topic. It may create the topic, which is about to get a
// record. If the user may not see the retention, Kafka's default is the best guess.
func (c *ProduceCmd) retention(ctx context.Context, client *kgo.Client) (retention time.Duration, known bool) {
	if topic, _ := cli.LookAtTopic(ctx, client, c.Topic, true); topic.Rights.Allow(kmsg.ACLOperationDescribeConfigs) {
		if configs, err := cli.TopicConfigs(ctx, c.Operator(client), c.Topic); err == nil {
			if configs.All["message.timestamp.type"] == "LogAppendTime" { // the records get new times
				return 0, true
			}
			return configs.Retention(), true
		}
	}
	return 7 * human.Day, false
}

// checkAge refuses a record that the topic's retention would delete at once, or may if it is unknown.
func (t *copyTarget) checkAge(line int, record *kgo.Record) error {
	if t.retention == nil || record.Timestamp.IsZero() {
		return nil
	}
	retention, known := t.retention()
	age := time.Since(record.Timestamp)
	if retention <= 0 || age <= retention {
		return nil
	}
	if !known {
		return cli.Failf("that needs the right DescribeConfigs; --drop-expired sends such records without the check",
			"line %d is %s old, and the retention of topic %s cannot be read", line, human.Roughly(age), t.topic)
	}
	keep := "`balsa topic alter " + safetext.Arguments(t.topic) + " --config retention.ms=-1` keeps such records"
	return cli.Failf(keep+"; --drop-expired sends them all the same",
		"line %d is %s old, and topic %s deletes records after %s",
		line, human.Roughly(age), t.topic, human.Words(retention))
}

// place gives a record the partition that its line names, if the record is to stay there.
func (t *copyTarget) place(record *kgo.Record, from lineOrigin) {
	if from.Partition < 0 || t.partitions < 2 || !t.keepsPartitionsOf(from.Topic) {
		return
	}
	if int(from.Partition) >= t.partitions {
		cli.Warnf(t.std, "topic %s has no partition %d, so the keys choose the partitions from here on",
			t.topic, from.Partition)
		t.partitions = 0
		return
	}
	// A script may have changed the key, and then expects the key's own partition.
	if t.byKey != nil && record.Key != nil && t.byKey.Partition(record, t.partitions) != int(from.Partition) {
		cli.Warnf(t.std, "a record keeps partition %d, although its key would choose another; "+
			"if the keys were changed, send them with --by-key", from.Partition)
		t.byKey = nil
	}
	record.Partition, t.highest = from.Partition, max(t.highest, from.Partition)
}

// keepsPartitionsOf is false for a source with another number of partitions: its keys belong
// elsewhere in the target. A source that does not exist here is taken for the original of a backup.
func (t *copyTarget) keepsPartitionsOf(source string) bool {
	if source == "" {
		return false
	}
	partitions := len(t.sources()[source].Partitions)
	t.guessed = t.guessed || partitions == 0 || source == t.topic
	return partitions == 0 || partitions == t.partitions
}

// finish warns if the target seems to have more partitions than the source had.
func (t *copyTarget) finish() {
	if t.guessed && int(t.highest) < t.partitions-1 {
		cli.Warnf(t.std, "the records kept their partitions, 0 to %d, but topic %s has %d; "+
			"if their old topic had fewer, send them with --by-key",
			t.highest, t.topic, t.partitions)
	}
}

// partitioner sends a record to the partition that it names. A record with a negative one goes
// where the client's default would send it.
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
