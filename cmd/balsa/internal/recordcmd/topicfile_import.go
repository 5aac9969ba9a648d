package recordcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
)

// ImportCmd creates a topic from a file.
type ImportCmd struct {
	connect.Connection
	File     string   `arg:"" optional:"" default:"-" help:"File of topic export, also compressed (default: standard input)."`
	To       string   `aliases:"topic" placeholder:"TOPIC" help:"Name of the new topic (default: the one in the file)."`
	Replicas int16    `short:"r" default:"-1" help:"Replicas of each partition (default: the broker's choice)."`
	Config   []string `short:"c" sep:"none" placeholder:"NAME=VALUE" help:"Config in place of that in the file, may be repeated; NAME= leaves it out."`
	Quiet    bool     `short:"q" help:"No summary and no progress."`
}

// Help is shown below the flags.
func (c *ImportCmd) Help() string {
	return `Each record gets its partition, place in the order, time, key, value and headers. Offsets count from 0, without gaps.
The command warns if that changes an offset. It reads the new topic and compares it with the file's checksums.
So start its producers afterwards.

If the topic's retention would delete imported records, the command turns it off and says so.`
}

const (
	// maxImported is the size of the largest record. It fits a request of Kafka's default size.
	maxImported = 96 << 20
	// importChunk is the size of the records that are sent together. It keeps batches at a usual size,
	// although the topic takes larger ones during the import.
	importChunk = 900 << 10
	// maxFilePartitions limits the memory that a wrong first line can take.
	maxFilePartitions = 1 << 20
	// copyTimeout is how long an export or import waits for the cluster, besides --timeout.
	copyTimeout = 30 * time.Second
)

// Run creates the topic, fills it, checks it, and gives it its configs.
func (c *ImportCmd) Run(ctx context.Context, std *cli.Streams) error {
	chosen, err := cli.ParseConfigs(c.Config)
	if err != nil {
		return err
	}
	if c.File == "-" && cli.IsTerminal(std.In) {
		return cli.Usagef("see `balsa topic import --help`", "name a file, or send one to standard input")
	}
	input, name, err := openInput(ctx, c.File, std.In)
	if err != nil {
		return cli.Usagef("", "%w", err)
	}
	defer func() { _ = input.Close() }()
	file, err := cli.Interruptible(ctx, func() (*topicFile, error) { return openTopicFile(input) })
	if err != nil {
		return cli.Usagef(
			"`balsa topic export` writes such files; "+
				"for the output of `balsa consume -o json` use `balsa produce --input json`", "%s: %w", name, err)
	}
	c.To = cmp.Or(c.To, file.head.Topic)
	client, err := c.Dial(ctx, kgo.DefaultProduceTopic(c.To), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(maxImported), kgo.UnknownTopicRetries(-1))
	if err != nil {
		return err
	}
	defer client.Close()
	topic := &importedTopic{cluster: c.Operator(client), name: c.To, timeout: c.Timeout, head: file.head, chosen: chosen}
	if err := topic.create(ctx, c.Replicas); err != nil {
		return err
	}
	digest, err := c.fill(ctx, std, client, file)
	if err == nil {
		err = topic.configure(ctx, std, digest)
	}
	if err != nil {
		cli.Warnf(std, "topic %s is incomplete; delete it with `balsa topic delete %s` before the next try",
			c.To, safetext.Arguments(c.To))
		return fmt.Errorf("import %s: %w", name, err)
	}
	if r := file.renumbered; r != nil {
		cli.Warnf(std, "offsets have changed: offset %d of partition %d is now %d. "+
			"With the old offsets, groups and programs that keep their own (Flink, Spark) skip records; "+
			"`balsa mirror run` copies a topic with its offsets", r.from, r.partition, r.to)
	}
	if !c.Quiet {
		fmt.Fprintf(std.Err, "imported topic %s: %s in %s, read back and checked\n", c.To,
			human.Plural(digest.records(), "record"), human.Plural(int64(file.head.Partitions), "partition"))
	}
	return nil
}

// fill sends the records of the file, and checks that the topic then has exactly these.
func (c *ImportCmd) fill(
	ctx context.Context, std *cli.Streams, client *kgo.Client, file *topicFile,
) (*topicDigest, error) {
	if err := c.checkRights(ctx, client); err != nil {
		return nil, err
	}
	if err := c.send(ctx, std, client, file); err != nil {
		return nil, err
	}
	stored := newTopicDigest(file.head.Partitions)
	if err := readTopic(ctx, &c.Connection, std, c.To, c.Quiet, stored, io.Discard, func(io.Writer, *kgo.Record) error { return nil }); err != nil {
		return nil, fmt.Errorf("read the new topic: %w", err)
	}
	if err := stored.compare(file.end.Partitions); err != nil {
		return nil, cli.Failf("did another client write to it?", "the new topic differs from the file: %w", err)
	}
	return stored, nil
}

// checkRights fails before the first record if the last steps of the import would be refused.
func (c *ImportCmd) checkRights(ctx context.Context, client *kgo.Client) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	topic, _ := cli.LookAtTopic(ctx, client, c.To, false) // sending reports an error
	for _, operation := range []kmsg.ACLOperation{kmsg.ACLOperationWrite, kmsg.ACLOperationRead, kmsg.ACLOperationAlterConfigs} {
		if !topic.Rights.Allow(operation) {
			return cli.Failf(cli.RefusedHint, "an import needs the right %s on topic %s",
				operator.Word(operation), c.To)
		}
	}
	return nil
}

func (c *ImportCmd) send(ctx context.Context, std *cli.Streams, client *kgo.Client, file *topicFile) error {
	var sent atomic.Int64
	if !c.Quiet {
		defer cli.ShowProgress(ctx, std.Err, func() string { return human.Plural(sent.Load(), "record") + " sent" })()
	}
	for file.end == nil {
		records, err := cli.Interruptible(ctx, file.nextChunk)
		// The records before a damaged line are sent, too: they may be all that is left of the topic.
		if err := cmp.Or(err, c.produce(ctx, client, records)); err != nil {
			return err
		}
		sent.Add(int64(len(records)))
	}
	return nil
}

// produce waits for the acknowledgements of records. The client alone would wait for ever for a batch
// that a broker may have stored.
func (c *ImportCmd) produce(ctx context.Context, client *kgo.Client, records []*kgo.Record) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout+copyTimeout)
	defer cancel()
	results, err := cli.Interruptible(ctx,
		func() (kgo.ProduceResults, error) { return client.ProduceSync(ctx, records...), nil })
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("no acknowledgement came for %s: %w", human.Words(c.Timeout+copyTimeout), err)
	}
	return cmp.Or(err, results.FirstErr())
}
