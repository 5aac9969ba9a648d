package recordcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/client/operator"
)

// ConsumeCmd prints the records of topics.
type ConsumeCmd struct {
	connect.Connection
	connect.Registry
	Topics         []string `arg:"" name:"topic" help:"Topics to read."`
	FromBeginning  bool     `hidden:"" xor:"from"` // Kafka's --from start
	From           string   `xor:"from" placeholder:"POSITION" help:"start, end, offset:N, end-N (the last N of each partition), or a time such as 08:30, 2026-01-31 or 1h (default start; a group continues where it committed)."`
	Group          string   `short:"g" help:"Read as a member of this consumer group and commit what was printed."`
	Partition      []int32  `short:"p" help:"Only these partitions (not with --group)."`
	Max            int64    `short:"n" aliases:"max-messages" placeholder:"N" help:"End after N records."`
	Follow         bool     `negatable:"" default:"true" help:"Wait for new records (the default)."`
	Exit           bool     `short:"e" help:"End when everything that was there at the start is printed, same as --no-follow."`
	Format         string   `short:"f" placeholder:"FORMAT" unbounded:"" help:"How to print a record, see above (default '%v\\n')."`
	Output         string   `short:"o" enum:"text,json" default:"text" help:"text, or json: one object per line."`
	Committed      bool     `xor:"isolation" help:"Leave out the records of aborted and open transactions (the default)."`
	Uncommitted    bool     `xor:"isolation" help:"Also print the records of aborted and open transactions (read_uncommitted)."`
	IsolationLevel string   `hidden:"" enum:"read_committed,read_uncommitted" default:"read_committed"` // Kafka's flag

	interval    time.Duration // for tests; 0: connect.PartitionsInterval
	IdleTimeout time.Duration `kong:"-"` // see consumeLoop
	// Stalled is called when records do not come from the archive. The reader goes on waiting. May be nil.
	Stalled func(error) `kong:"-"`

	connected func(*kgo.Client) error // runs before the first record; may be nil
}

// warnOfStall returns a ConsumeCmd.Stalled that prints a warning.
func warnOfStall(std *cli.Streams) func(error) {
	return func(err error) { cli.Warnf(std, "still waiting: %v; `balsa cluster status` names the cause", err) }
}

// Help is shown below the flags.
func (c *ConsumeCmd) Help() string {
	return `Formats are those of kcat. %v or %s is the value, %k the key, and %h the headers. %t is the topic, %p the
partition, %o the offset, and %T the time in milliseconds. %V or %S is the length of the value, and %K that of the key.
%% is a percent sign. The escapes \n \t \0 and \xNN work too.

With a schema registry, keys and values that have a schema are printed as JSON.

A group commits a record when it is written to the file or terminal, or when the reader of the pipe has read it.

Examples:
  balsa consume orders --from start --exit
  balsa consume orders --from -1h --format '%p/%o %k: %v\n'
  balsa consume orders --group billing --output json`
}

// Run prints records until --exit or --max ends it. Without these flags an interrupt is the usual
// end, and no failure.
func (c *ConsumeCmd) Run(ctx context.Context, std *cli.Streams) error {
	decoder := NewDecoder(nil, std)
	c.connected = func(client *kgo.Client) (err error) {
		decoder.session, err = c.Schemas(ctx, &c.Connection, client)
		return err
	}
	defer decoder.Finish()
	print, err := c.printer(ctx, decoder)
	if err != nil {
		return err
	}
	if c.Group != "" && len(c.Partition) > 0 {
		return cli.Usagef("the group decides who reads which partition", "--partition and --group exclude each other")
	}
	if c.Max < 0 {
		return cli.Usagef("", "--max must be positive")
	}
	from, err := parsePosition(c.From, time.Now())
	if err != nil {
		return err
	}
	// SIGPIPE would end the process before it has left its group.
	brokenPipe := make(chan os.Signal, 1)
	signal.Notify(brokenPipe, syscall.SIGPIPE)
	defer signal.Stop(brokenPipe)
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	c.Stalled = warnOfStall(std)
	follow := c.Follow && !c.Exit
	if pipe := cli.PipeOf(std.Out); follow && pipe != nil {
		go pipe.Watch(ctx, stop)
	}
	switch err := c.Read(ctx, cli.Verbatim(std.Out), print, from, follow); {
	case errors.Is(err, syscall.EPIPE) && errors.Is(err, errOutput), err != nil && errors.Is(context.Cause(ctx), syscall.EPIPE):
		return &cli.Error{Err: err, Code: cli.ExitReaderGone}
	case errors.Is(err, context.Canceled) && follow && c.Max == 0:
		return nil
	default:
		return err
	}
}

// Read prints the records. A member of a group then commits the written ones and leaves, also after
// an error.
func (c *ConsumeCmd) Read(ctx context.Context, out io.Writer, print Printer, from Position, follow bool) error {
	progress := newReadProgress()
	alive, abandon := context.WithCancel(context.WithoutCancel(ctx))
	defer abandon()
	client, err := c.connect(ctx, from, follow, progress, kgo.WithContext(alive))
	if err != nil {
		return err
	}
	// After leave, Close starts a goroutine that it does not wait for. Its last poll can block that goroutine.
	defer client.AllowRebalance()
	defer client.Close()
	end := func() (err error) {
		if c.Group == "" {
			return nil
		}
		if err = leave(ctx, client, c.Timeout); err != nil {
			abandon() // or Close waits for an unanswered join, for as long as a rebalance may take
		}
		return err
	}
	if c.connected != nil {
		if err := c.connected(client); err != nil {
			return cmp.Or(err, end())
		}
	}
	loop := consumeLoop{
		client: client, out: out, print: print, progress: progress, group: c.Group != "", batch: maxBatch,
		left: cmp.Or(c.Max, -1), follow: follow, idleTimeout: c.IdleTimeout, outage: c.newOutage(client, progress),
	}
	if pipe := cli.PipeOf(out); loop.group && pipe != nil {
		loop.out, loop.pipe, loop.batch = pipe, pipe, 1
	}
	loop.stalls = stalls{client: client, cluster: c.Operator(client), progress: progress, from: from, warn: c.Stalled, before: progress.positions()}
	err = loop.run(ctx)
	return cmp.Or(end(), err)
}

// connect checks the topics, resolves the positions and returns a client that reads.
func (c *ConsumeCmd) connect(
	ctx context.Context, from Position, follow bool, progress *readProgress, options ...kgo.Opt,
) (*kgo.Client, error) {
	c.OnlyRecords = c.Group == ""
	cluster, limited, done, err := c.Operate(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	cluster.LeaderTimeout = cli.LeaderTimeout
	topics, err := cli.Topics(limited, cluster, c.Topics...)
	if err != nil {
		return nil, err
	}
	options = append(options, kgo.ConsumeResetOffset(from.offset()))
	if c.isolation() == operator.Committed {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if !follow {
		// The end is fixed now; a producer that is faster than this reader must not keep it from
		// ending. Control records are kept because the last offset of a partition may be a
		// transaction marker.
		if progress.ends, err = endOffsets(limited, cluster, c.isolation(), topics); err != nil {
			return nil, fmt.Errorf("find the end of %v: %w", c.Topics, err)
		}
		// A search for gaps waits behind a fetch.
		options = append(options, kgo.KeepControlRecords(), kgo.FetchMaxWait(pollPause))
	}
	if c.Group == "" || !follow {
		if progress.starts, err = c.startOffsets(limited, cluster, topics, from); err != nil {
			return nil, err
		}
	}
	added := watchPartitions(topics)
	if c.Group != "" {
		options = append(options, c.groupOptions(progress)...)
		adjust := func(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			if offsets = added.adjust(from.offset(), offsets); follow {
				progress.beginAt(from, offsets)
			}
			return offsets, nil
		}
		return c.Dial(ctx, append(options, kgo.AdjustFetchOffsetsFn(adjust))...)
	}
	for topic, partitions := range progress.starts {
		for partition, at := range partitions {
			progress.assign(topic, partition, at)
		}
	}
	progress.join()
	client, err := c.Dial(ctx, append(options, kgo.ConsumePartitions(kgoOffsets(progress.starts)))...)
	if err == nil && follow && len(c.Partition) == 0 {
		go added.follow(client.Context(), client, cmp.Or(c.interval, connect.PartitionsInterval))
	}
	return client, err
}

func (c *ConsumeCmd) isolation() operator.Isolation {
	if !c.Committed && (c.Uncommitted || c.IsolationLevel == "read_uncommitted") {
		return operator.Uncommitted
	}
	return operator.Committed
}

// groupOptions make the client commit exactly the printed records: a record is marked for commit
// after it is taken, and a rebalance waits until all polled records are marked.
func (c *ConsumeCmd) groupOptions(progress *readProgress) []kgo.Opt {
	return []kgo.Opt{
		kgo.ConsumerGroup(c.Group),
		kgo.ConsumeTopics(c.Topics...),
		kgo.AutoCommitMarks(),
		kgo.AutoCommitInterval(time.Second),
		kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(progress.assigned),
		kgo.OnPartitionsLost(progress.lost),
		kgo.OnPartitionsRevoked(func(ctx context.Context, client *kgo.Client, partitions map[string][]int32) {
			// Setting this callback turns off the commit that kgo would make here.
			_ = client.CommitMarkedOffsets(ctx)
			progress.lost(ctx, client, partitions)
		}),
	}
}

// leave commits the offsets of the printed records and leaves the group, so that the other members
// get its partitions at once and not after the session timeout.
func leave(ctx context.Context, client *kgo.Client, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	if err := client.CommitMarkedOffsets(ctx); err != nil {
		return fmt.Errorf("the group may get the last records again: commit offsets: %w", err)
	}
	if err := client.LeaveGroupContext(ctx); err != nil {
		return fmt.Errorf("all printed records are committed; leave the group: %w", err)
	}
	return nil
}

// endOffsets returns the end of each partition. It fails if one of them has no leader.
func endOffsets(ctx context.Context, cluster *operator.Cluster, isolation operator.Isolation, topics []operator.Topic) (map[string]map[int32]int64, error) {
	extents, err := cluster.Extents(ctx, isolation, topics...)
	if err != nil {
		return nil, err
	}
	ends := map[string]map[int32]int64{}
	for _, topic := range topics {
		ends[topic.Name] = map[int32]int64{}
		for _, p := range topic.All() {
			extent, known := extents[p]
			if !known {
				return nil, cli.Leaderless(p.Topic, p.Number)
			}
			ends[p.Topic][p.Number] = extent.End
		}
	}
	return ends, nil
}

// startOffsets returns the first offset to read in each partition.
func (c *ConsumeCmd) startOffsets(
	ctx context.Context, cluster *operator.Cluster, topics []operator.Topic, from Position,
) (map[string]map[int32]int64, error) {
	for _, partition := range c.Partition {
		for _, topic := range topics {
			if !topic.Has(partition) {
				return nil, cli.NoSuchPartition(topic.Name, partition)
			}
		}
	}
	extents, err := cluster.Extents(ctx, c.isolation(), topics...)
	if err != nil {
		return nil, err
	}
	chosen := func(p operator.Partition) bool {
		return len(c.Partition) == 0 || slices.Contains(c.Partition, p.Number)
	}
	var times map[operator.Partition]int64
	if from.Kind == fromTime {
		if times, err = cluster.OffsetsAtByName(ctx, time.UnixMilli(from.millis), c.Topics, chosen); err != nil {
			return nil, err
		}
	}
	starts := map[string]map[int32]int64{}
	for _, topic := range topics {
		starts[topic.Name] = map[int32]int64{}
		for _, p := range topic.All() {
			if !chosen(p) {
				continue
			}
			extent, known := extents[p]
			atTime, timed := times[p]
			if !known || from.Kind == fromTime && !timed {
				return nil, cli.Leaderless(p.Topic, p.Number)
			}
			starts[p.Topic][p.Number] = from.resolve(extent.Start, extent.End, atTime)
		}
	}
	return starts, nil
}

func kgoOffsets(offsets map[string]map[int32]int64) map[string]map[int32]kgo.Offset {
	result := make(map[string]map[int32]kgo.Offset, len(offsets))
	for topic, partitions := range offsets {
		result[topic] = make(map[int32]kgo.Offset, len(partitions))
		for partition, at := range partitions {
			result[topic][partition] = kgo.NewOffset().At(at)
		}
	}
	return result
}

func (c *ConsumeCmd) printer(ctx context.Context, decoder *Decoder) (Printer, error) {
	if c.Output == "json" {
		if c.Format != "" {
			return nil, cli.Usagef("", "--format and --output json exclude each other")
		}
		return func(w io.Writer, record *kgo.Record) error {
			return cli.PrintJSONLine(w, decoder.JSON(ctx, record))
		}, nil
	}
	layout := c.Format
	if layout == "" {
		layout = `%v\n`
	}
	withKey := false
	parts, err := ParseFormat(layout, "balsa consume", func(letter byte) FormatPart {
		withKey = withKey || letter == 'k'
		return Verb(letter)
	})
	if err != nil {
		return nil, err
	}
	return func(w io.Writer, record *kgo.Record) error {
		return PrintParts(w, parts, decoder.Text(ctx, record, withKey))
	}, nil
}
