package recordcmd

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/protocol/client/operator"
)

// ExportCmd writes a topic to a file.
type ExportCmd struct {
	connect.Connection
	Name  string `arg:"" help:"Topic to export."`
	File  string `arg:"" optional:"" default:"-" help:"File to write, compressed if it ends in .gz or .zst (default: standard output)."`
	Quiet bool   `short:"q" help:"No summary and no progress."`
}

// Help is shown below the flags.
func (c *ExportCmd) Help() string {
	return `The file has the topic's configs, and the records that it had at the start, except those of aborted or open transactions.
Producers may go on meanwhile. An earlier export is replaced when the new one is complete; any other file is refused.

Example:
  balsa topic export people people.jsonl.zst
  balsa topic import people.jsonl.zst --to people-again`
}

// Run writes the topic file.
func (c *ExportCmd) Run(ctx context.Context, std *cli.Streams) error {
	cluster, limited, done, err := c.Operate(ctx)
	if err != nil {
		return err
	}
	defer done()
	topic, err := cli.Topic(limited, cluster, c.Name)
	if err != nil {
		return err
	}
	head, err := c.describe(limited, cluster, &topic)
	if err != nil {
		return err
	}
	warnOfOpenTransactions(limited, std, cluster, topic)
	digest := newTopicDigest(head.Partitions)
	err = writeWhole(c.File, cli.Verbatim(std.Out), func(file io.Writer) error {
		out, finish := compressing(file, c.File)
		if err := cli.PrintJSONLine(out, head); err != nil {
			return err
		}
		if err := readTopic(ctx, &c.Connection, std, c.Name, c.Quiet, digest, out, PrintJSON); err != nil {
			return err
		}
		if err := c.checkUnchanged(ctx, cluster, topic.ID); err != nil {
			return err
		}
		return cmp.Or(cli.PrintJSONLine(out, fileEnd{digest.sums()}), finish())
	})
	if err != nil {
		return fmt.Errorf("export topic %s: %w", c.Name, err)
	}
	if !c.Quiet {
		fmt.Fprintf(std.Err, "exported topic %s: %s in %s\n", c.Name, human.Plural(digest.records(), "record"), human.Plural(int64(head.Partitions), "partition"))
	}
	return nil
}

func (c *ExportCmd) describe(ctx context.Context, cluster *operator.Cluster, topic *operator.Topic) (fileHead, error) {
	configs, err := cli.TopicConfigs(ctx, cluster, c.Name)
	if err != nil {
		return fileHead{}, err
	}
	if configs.HasPolicy("ack") {
		return fileHead{}, cli.Failf(
			"`balsa queue peek -o json` prints its messages; a backup of the data directories has all of a queue",
			"%s is a queue: a file of its records would bring back messages that are done", c.Name)
	}
	head := fileHead{topicFileVersion, c.Name, int32(len(topic.Partitions)), configs.Own, map[string]string{}}
	for _, name := range decisiveConfigs() {
		if _, own := configs.Own[name]; !own && configs.All[name] != "" {
			head.Defaults[name] = configs.All[name]
		}
	}
	return head, nil
}

// checkUnchanged fails if the topic was deleted while it was read.
func (c *ExportCmd) checkUnchanged(ctx context.Context, cluster *operator.Cluster, id [16]byte) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	topic, err := cli.Topic(ctx, cluster, c.Name)
	if err == nil && topic.ID != id {
		err = cli.Failf("run the command again", "it was deleted and created again meanwhile")
	}
	return err
}

// warnOfOpenTransactions tells the user of records that no reader of committed records gets yet.
func warnOfOpenTransactions(ctx context.Context, std *cli.Streams, cluster *operator.Cluster, topic operator.Topic) {
	all, _ := cluster.Extents(ctx, operator.Uncommitted, topic)
	stable, _ := cluster.Extents(ctx, operator.Committed, topic)
	for _, p := range topic.All() {
		if extent, known := stable[p]; known && extent.End < all[p].End {
			cli.Warnf(std, "partition %d has an open transaction, so the export may end at its offset %d",
				p.Number, extent.End)
		}
	}
}

// readTopic adds the committed records of a topic to a digest, and prints them to out.
func readTopic(
	ctx context.Context, c *connect.Connection, std *cli.Streams, topic string, quiet bool,
	digest *topicDigest, out io.Writer, print Printer,
) error {
	var read atomic.Int64
	if !quiet {
		defer cli.ShowProgress(ctx, std.Err, func() string { return human.Plural(read.Load(), "record") + " read" })()
	}
	reader := ConsumeCmd{
		Connection: *c, Topics: []string{topic},
		IdleTimeout: c.Timeout + copyTimeout, Stalled: warnOfStall(std),
	}
	return reader.Read(ctx, out, func(w io.Writer, record *kgo.Record) error {
		if int(record.Partition) >= len(digest.partitions) {
			return cli.Failf("run the command again", "topic %s got more partitions meanwhile", topic)
		}
		digest.add(record)
		read.Add(1)
		return print(w, record)
	}, Position{Kind: FromStart}, false)
}

// writeWhole lets write fill a file, or stdout for "-". A regular file appears under its name only
// when it is complete and on the disk, so a failure leaves the earlier one.
func writeWhole(name string, stdout io.Writer, write func(io.Writer) error) error {
	if name == "-" || name == "/dev/stdout" {
		return write(stdout)
	}
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		device, err := os.OpenFile(name, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		return cmp.Or(write(device), device.Close())
	}
	if target, err := filepath.EvalSymlinks(name); err == nil {
		name = target
	}
	if !mayReplace(name) {
		return cli.Usagef("name another file, or delete this one first", "%s exists, and is no export of a topic", name)
	}
	return cli.ReplaceFile(name, write)
}

// mayReplace reports whether a file is missing, empty or an earlier export.
func mayReplace(name string) bool {
	if info, err := os.Stat(name); err != nil || info.Size() == 0 {
		return true
	}
	file, err := os.Open(name)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	text, err := decompressing(file)
	var head fileHead
	return err == nil && json.UnmarshalDecode(jsontext.NewDecoder(io.LimitReader(text, maxHeadBytes)), &head) == nil &&
		head.Version > 0
}

// maxHeadBytes bounds the search for the first line of an export.
const maxHeadBytes = 16 << 20
