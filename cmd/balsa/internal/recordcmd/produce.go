package recordcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/protocol/client/operator"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/registering"
)

// ProduceCmd sends lines as records.
type ProduceCmd struct {
	connect.Connection
	cli.Format
	SchemaFlags
	Topic string   `arg:"" help:"Topic to write to."`
	Files []string `arg:"" optional:"" name:"file" help:"Files to send, one record per line (default: standard input)."`

	Input         string        `short:"i" enum:"lines,json,file" default:"lines" help:"lines: each line is a record; json: each line is a record as 'balsa consume -o json' prints it; file: each file is a record."`
	KeySeparator  string        `short:"K" placeholder:"SEP" help:"Split each line at the first SEP into key and value."`
	Key           string        `short:"k" unbounded:"" help:"Key for all records."`
	Header        []string      `short:"H" sep:"none" placeholder:"NAME=VALUE" unbounded:"" help:"Header for all records, may be repeated."`
	Partition     int32         `short:"p" default:"-1" help:"Partition to write to (default: by hash of the key, or spread)."`
	ByKey         bool          `help:"With --input json: let the key choose the partition, and not the line."`
	DropExpired   bool          `help:"With --input json: send records even if the topic's retention deletes them at once."`
	Compression   string        `short:"z" enum:"none,gzip,snappy,lz4,zstd" default:"none" help:"none, gzip, snappy, lz4 or zstd."`
	Acks          string        `enum:"all,1,0" default:"all" help:"all, 1 or 0. A balsa broker answers 1 like all."`
	Idempotent    bool          `default:"true" negatable:"" help:"Let the broker drop what a retry would duplicate (needs --acks all)."`
	Linger        time.Duration `default:"5ms" help:"How long a batch waits to fill."`
	MaxRecord     cli.Size      `default:"1MiB" placeholder:"SIZE" help:"Largest record to send (default ${default})."`
	DeliveryLimit time.Duration `name:"delivery-timeout" default:"30s" help:"How long a record may be retried."`
	Quiet         bool          `short:"q" help:"No summary and no progress."`

	// TellsDuplicates says that the caller reports duplicates, and Finish does not.
	TellsDuplicates bool `kong:"-"`

	copy         *copyTarget  // with --input json
	keys, values *partEncoder // see LoadSchemas

	toMirror bool // the topic was a mirror when the command began
}

// Help is shown below the flags.
func (c *ProduceCmd) Help() string {
	return `Examples:
  echo "hello" | balsa produce greetings
  balsa produce users users.txt --key-separator '\t' --compression zstd
  balsa produce pictures *.jpg --input file --max-record 10MiB
  balsa consume orders -o json | balsa produce copy --input json

With --input json a record keeps its time and its partition. The key chooses the partition if the record's old topic has
another number of partitions. After a change of the keys, use --by-key. For a backup use ` + "`balsa topic export`" + `.

With a schema registry, values are JSON and are written with the latest schema of TOPIC-value, keys with TOPIC-key.
--value-subject and --key-subject name other subjects.

The exit code is 0 only if every record was acknowledged. After a timeout or an interrupt, the command tells which lines
are stored, which may be stored, and which were not sent.`
}

// Run sends every line and waits for the acknowledgements.
func (c *ProduceCmd) Run(ctx context.Context, std *cli.Streams) error {
	headers, err := ParseHeaders(c.Header)
	if err != nil {
		return err
	}
	if c.Key != "" && c.KeySeparator != "" {
		return cli.Usagef("", "--key and --key-separator exclude each other")
	}
	if c.Input != inputLines && c.KeySeparator != "" {
		return cli.Usagef("", "--input %s and --key-separator exclude each other", c.Input)
	}
	if c.Input != inputJSON && c.DropExpired {
		return cli.Usagef("other records get the present time", "--drop-expired needs --input json")
	}
	if c.Input == inputJSON && c.Key != "" {
		return cli.Usagef("", "--input json and --key exclude each other")
	}
	if len(c.Files) == 0 {
		c.Files = []string{"-"}
	}
	total, err := inputSize(c.Files, std.In)
	if err != nil {
		return err
	}
	options, err := c.Options()
	if err != nil {
		return err
	}
	c.OnlyRecords = true
	client, err := c.Dial(ctx, append(options, kgo.AllowAutoTopicCreation(), kgo.RecordPartitioner(newPartitioner()))...)
	if err != nil {
		return err
	}
	defer client.Close()
	if err := c.LoadSchemas(ctx, std, &c.Connection, client, c.SchemaFlags); err != nil {
		return err
	}
	tally := NewTally()
	partitions, err := c.checkTopic(ctx, std, client, tally)
	if err != nil {
		return err
	}
	if c.Input == inputJSON {
		c.copy = c.newCopyTarget(ctx, std, client, partitions)
		defer c.copy.finish()
	}
	if cli.IsTerminal(std.In) && c.Files[0] == "-" && !c.Quiet {
		fmt.Fprintln(std.Err, "type one record per line; Ctrl-D ends")
	}
	sender := c.NewSender(ctx, std, client, c.queuesFor(ctx, std, client), tally)
	readErr := c.sendFiles(ctx, sender, std, total, headers)
	sender.Close()
	return c.Finish(std, tally, readErr)
}

// batchLimit returns the maximum size of a batch. It exceeds max.message.bytes' default only if the
// user wants longer records.
func batchLimit(maxRecord cli.Size) int32 {
	const defaultMaxMessage, overhead = 1<<20 + 12, 4096
	if maxRecord <= 1<<20 {
		return defaultMaxMessage
	}
	return int32(min(maxRecord, 1<<30) + overhead)
}

// Options returns the options of a client that writes as the flags say.
func (c *ProduceCmd) Options() ([]kgo.Opt, error) {
	codecs := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	acks := map[string]kgo.Acks{"all": kgo.AllISRAcks(), "1": kgo.LeaderAck(), "0": kgo.NoAck()}
	if c.MaxRecord < 1 {
		return nil, cli.Usagef("", "--max-record must be positive")
	}
	options := []kgo.Opt{
		kgo.DefaultProduceTopic(c.Topic),
		kgo.ProducerBatchCompression(codecs[c.Compression]),
		kgo.ProducerBatchMaxBytes(batchLimit(c.MaxRecord)),
		kgo.ProducerLinger(c.Linger),
		kgo.RequiredAcks(acks[c.Acks]),
		kgo.UnknownTopicRetries(10),
	}
	if c.DeliveryLimit >= time.Second { // the client takes no shorter one; the Sender enforces any
		options = append(options, kgo.RecordDeliveryTimeout(c.DeliveryLimit))
	}
	if !c.Idempotent || c.Acks != "all" {
		options = append(options, kgo.DisableIdempotentWrite())
	}
	return options, nil
}

// Finish prints the summary and turns lost records into a failure.
func (c *ProduceCmd) Finish(std *cli.Streams, tally *Tally, readErr error) error {
	summary := tally.Summary(c.Topic)
	if c.JSON() {
		if err := cli.PrintJSON(std.Out, summary); err != nil {
			return err
		}
	} else if !c.Quiet {
		fmt.Fprintf(std.Err, "produced %s (%s) to %s in %.2f s\n",
			human.Plural(summary.Records, "record"), human.Bytes(summary.Bytes), c.Topic, summary.Seconds)
	}
	if summary.Duplicates > 0 && !c.JSON() && !c.TellsDuplicates {
		fmt.Fprintf(std.Err, "not stored: %s of records in %s\n", human.Plural(summary.Duplicates, "duplicate"), c.Topic)
	}
	if summary.loneCR {
		cli.Warnf(std, "the whole input was one record: %s", loneCRHint)
	}
	if !c.JSON() {
		summary.printResume(std.Err, c.Acks != "0" || tally.buffers)
	}
	if summary.Failed > 0 {
		err := tally.firstError()
		if errors.Is(err, context.Canceled) {
			return err
		}
		hint, _ := cli.Explain(err)
		if errors.Is(err, kerr.ClusterAuthorizationFailed) { // as in Kafka, a producer id needs `write` on some topic
			err = &kafkaerr.Error{Err: err, Text: "this user may not write to " + c.Topic + ", nor to any other topic"}
		}
		if errors.Is(err, kafkaerr.QueueFull) {
			hint = operator.FullRemedy
		} else if errors.Is(err, kerr.PolicyViolation) && c.Topic == registering.Topic {
			err, hint = kafkaerr.Explained(err, "only the schema registry writes to this topic"), "use `balsa schema`"
		} else if errors.Is(err, kerr.PolicyViolation) && c.toMirror {
			err = kafkaerr.Explained(err, "topic "+c.Topic+" is a mirror")
			hint = "write to its source, or run `balsa mirror promote` first"
		} else if errors.Is(err, kerr.PolicyViolation) && !tally.buffers { // franz-go drops the broker's message
			err = kafkaerr.Explained(err,
				"a limit is reached: on a queue's length, replicas, deduplication ids or producer ids")
			hint = "`balsa doctor` and the node's log name the limit and its remedy"
		}
		return cli.Failf(hint, "%s not acknowledged, the first because: %w",
			human.Plural(summary.Failed, "record"), err)
	}
	return readErr
}

// ParseHeaders reads headers that are written as NAME=VALUE. It refuses a delay or a priority that a
// queue would refuse or overlook.
func ParseHeaders(pairs []string) ([]kgo.RecordHeader, error) {
	var headers []kgo.RecordHeader
	for _, pair := range pairs {
		name, value, ok := operator.CutPair(pair)
		if !ok {
			return nil, cli.Usagef("for example --header source=sensor-7", "header %q is not name=value", pair)
		}
		headers = append(headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	}
	if err := queueing.CheckTyped(time.Now(), headers...); err != nil {
		return nil, cli.Usagef("`balsa queue send` has --delay, --at and --priority", "%w", err)
	}
	return headers, nil
}
