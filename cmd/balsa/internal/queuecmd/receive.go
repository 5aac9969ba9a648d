package queuecmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/alecthomas/kong"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/recordcmd"
	"balsa/internal/human"
	"balsa/protocol/queue"
)

type receiveCmd struct {
	connect.Connection
	Name       string      `arg:"" queue:"" help:"Queue to receive from."`
	Group      string      `short:"g" placeholder:"NAME" help:"Group to receive for (default: the one with the queue's name)."`
	Max        *int        `short:"n" placeholder:"N" help:"Receive up to N messages (default 1; with --exec without limit)."`
	Wait       *cli.Period `short:"w" placeholder:"DURATION" help:"Wait that long for the first message (default 20s; with --exec, end when none comes for that long)."`
	Visibility cli.Period  `placeholder:"DURATION" help:"Hide the messages from others for that long (default: as the queue was created)."`
	Ack        bool        `help:"Acknowledge the messages once they are printed, and read if the output is a pipe."`
	Format     string      `short:"f" placeholder:"FORMAT" unbounded:"" help:"How to print a message, see above (default: a table)."`
	Output     string      `short:"o" enum:"table,json" default:"table" help:"table, or json: one object per line."`
	Exec       string      `short:"x" placeholder:"COMMAND" unbounded:"" help:"Run a shell command for each message, see above."`
	Parallel   int         `default:"1" placeholder:"N" help:"With --exec: run up to N commands at once."`
	NackDelay  *cli.Period `placeholder:"DURATION" help:"With --exec: deliver a message again after this time if its command failed (default: 1s, then four times longer each time, up to 15m)."`
	Quiet      bool        `short:"q" help:"With --exec: do not tell which commands failed, and no summary."`
}

// Help is shown below the flags.
func (c *receiveCmd) Help() string {
	return `Whoever received a message has to acknowledge it, by its receipt and before the visibility timeout ends; else it is
delivered again, also when this process has ended. The exit code is 0 when messages were received and 4 when none came.

Formats are those of ` + "`balsa consume`" + `, with %r receipt and %d number of deliveries.

With --exec the value of each message is the standard input of the command, and the environment has MESSAGE_RECEIPT,
MESSAGE_DELIVERIES, MESSAGE_KEY, MESSAGE_HEADERS, MESSAGE_TIME, MESSAGE_TOPIC, MESSAGE_PARTITION, MESSAGE_OFFSET and
MESSAGE_GROUP. MESSAGE_TIME is in milliseconds since 1970. For a message of a schedule, MESSAGE_SCHEDULE has its name and
MESSAGE_TICK the tick in UTC.

The message stays hidden from others for as long as the command runs. When that succeeds its message is
acknowledged, else it is delivered again, later each time, and the exit code is 1 at the end. If the command's own program is
missing, the receiving ends, and its message keeps its deliveries. It also ends after status 126 or 127 for ten new messages
in a row. Ctrl-C or SIGTERM waits for commands that run; another one ends them. If this process is killed, they are too.
A dead letter gets the exit status of its command, and the last line of its standard error
unless that is a terminal.

Examples:
  receipt=$(balsa queue receive jobs --format %r) && do-it && balsa queue ack $receipt
  balsa queue receive jobs --max 10 --visibility 10m --output json
  balsa queue receive thumbnails --exec 'convert - -resize 200 "$MESSAGE_KEY"' --parallel 4`
}

const (
	defaultWait = 20 * time.Second
	maxReceive  = 10_000
)

// Run receives once, or works until it is interrupted.
func (c *receiveCmd) Run(ctx context.Context, std *cli.Streams, command *kong.Context) error {
	if err := c.check(); err != nil {
		return err
	}
	warnOfZeroVisibility(std, command)
	print, err := c.printer()
	if err != nil {
		return err
	}
	q, err := dialQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer q.close()
	member, err := c.join(ctx, q)
	if err != nil {
		return err
	}
	if c.Exec != "" {
		return c.explainNothing(ctx, q, member, c.work(ctx, std, member))
	}
	messages, err := c.receive(ctx, member)
	if err != nil {
		return c.explainNothing(ctx, q, member, err)
	}
	if pipe := cli.PipeOf(std.Out); pipe != nil && c.Ack {
		return c.handOver(ctx, member, pipe, print, messages)
	}
	if err := print(std.Out, messages); err != nil {
		return fmt.Errorf("write output: %w", err)
	}
	if !c.Ack {
		return nil
	}
	return c.acknowledge(ctx, member, messages)
}

func (c *receiveCmd) check() error {
	if c.Group == "" {
		c.Group = c.Name
	}
	switch {
	case c.Max != nil && (*c.Max < 1 || *c.Max > maxReceive && c.Exec == ""):
		return cli.Usagef("", "--max must be 1 to %d", maxReceive)
	case c.Exec == "" && (c.Parallel != 1 || c.NackDelay != nil || c.Quiet):
		return cli.Usagef("", "--parallel, --nack-delay and --quiet need --exec")
	case c.Exec != "" && (c.Ack || c.Format != "" || c.Output == "json"):
		return cli.Usagef("the command gets the messages", "--exec excludes --ack, --format and --output")
	case c.NackDelay != nil && c.NackDelay.Duration() > queue.MaxDelay:
		return cli.Usagef("a message can be held back for 12h at most", "--nack-delay is too long")
	case c.Parallel < 1 || c.Parallel > maxParallel:
		return cli.Usagef("", "--parallel must be 1 to %d", maxParallel)
	case c.Format != "" && c.Output == "json":
		return cli.Usagef("", "--format and --output json exclude each other")
	}
	return nil
}

func (c *receiveCmd) join(ctx context.Context, q *queueClient) (*queue.Member, error) {
	ctx, cancel := q.limited(ctx)
	defer cancel()
	member, err := q.Join(ctx, queue.MemberConfig{Queue: c.Name, Group: c.Group, Lock: c.Visibility.Duration(), Subscriptions: true})
	if err == nil {
		err = q.Reads(ctx, c.Group, c.Name)
	}
	return member, q.explain(ctx, err)
}

// receive waits for messages. If none comes, the error has the code cli.ExitNothing.
func (c *receiveCmd) receive(ctx context.Context, member *queue.Member) ([]queue.Message, error) {
	limit, wait := 1, defaultWait
	if c.Max != nil {
		limit = *c.Max
	}
	if c.Wait != nil {
		wait = c.Wait.Duration()
	}
	messages, err := member.Receive(ctx, limit, wait)
	if err != nil {
		return nil, err
	}
	if messages = append(messages, member.Close(limit-len(messages))...); len(messages) == 0 {
		return nil, &cli.Error{Err: fmt.Errorf("no message came within %s", human.Roughly(wait)), Code: cli.ExitNothing}
	}
	return messages, nil
}

// explainNothing adds a reason to an error with cli.ExitNothing. A topic that has records may deliver
// none: if it is no queue, a new group starts at its end.
func (c *receiveCmd) explainNothing(ctx context.Context, q *queueClient, member *queue.Member, err error) error {
	nothing, ok := errors.AsType[*cli.Error](err)
	if !ok || nothing.Code != cli.ExitNothing {
		return err
	}
	if leaderless := member.CheckLeaders(ctx); leaderless != nil { // scripts take cli.ExitNothing for an empty queue
		return cli.Failf("see `balsa cluster status`", "%w, but %w", nothing.Err, leaderless)
	}
	if _, other := errors.AsType[*queue.NotQueueError](q.Exists(ctx, c.Name)); other {
		nothing.Err = fmt.Errorf("%w; topic %s is not a queue, so a new group gets only later messages", nothing.Err, c.Name)
	}
	nothing.Err = q.explainWaiting(ctx, c.Name, c.Group, nothing.Err)
	return nothing
}

// handOver prints messages into a pipe, and acknowledges each message once it has been read. It gives
// unread messages back, without counting their delivery.
func (c *receiveCmd) handOver(
	ctx context.Context, member *queue.Member, pipe *cli.Pipe, print messagePrinter, messages []queue.Message,
) error {
	// SIGPIPE would end the process before it has settled the messages.
	brokenPipe := make(chan os.Signal, 1)
	signal.Notify(brokenPipe, syscall.SIGPIPE)
	defer signal.Stop(brokenPipe)
	step := 1
	if c.Format == "" && c.Output != "json" { // a table is printed whole
		step = len(messages)
	}
	var failed, lost error
	taken, acknowledged, last := 0, 0, time.Now()
	for taken < len(messages) && lost == nil {
		if lost = print(pipe.Guarded(), messages[taken:taken+step]); lost == nil {
			lost = pipe.Drain(ctx, func(int64) {})
		}
		if lost == nil {
			taken += step
		}
		// A slow reader must not let the locks of the messages end that it has taken.
		if lost != nil || taken == len(messages) || time.Since(last) > acknowledgeInterval {
			failed = cmp.Or(failed, c.acknowledge(ctx, member, messages[acknowledged:taken]))
			acknowledged, last = taken, time.Now()
		}
	}
	if lost == nil {
		return failed
	}
	member.Settle(context.WithoutCancel(ctx), queue.Return, 0, receiptsOf(messages[taken:])...) // or their locks end
	if errors.Is(lost, syscall.EPIPE) {
		return cmp.Or(failed, error(&cli.Error{Err: lost, Code: cli.ExitReaderGone}))
	}
	return cmp.Or(failed, fmt.Errorf("write output: %w", lost))
}

const acknowledgeInterval = 100 * time.Millisecond

func receiptsOf(messages []queue.Message) (receipts []queue.Receipt) {
	for _, message := range messages {
		receipts = append(receipts, message.Receipt)
	}
	return receipts
}

func (c *receiveCmd) acknowledge(ctx context.Context, member *queue.Member, messages []queue.Message) error {
	// An interrupt must not prevent this, because the messages are printed already.
	failed := member.Settle(context.WithoutCancel(ctx), queue.Accept, 0, receiptsOf(messages)...)
	for _, err := range failed {
		return cli.Failf("they are delivered again", "%s not acknowledged: %w",
			human.Plural(int64(len(failed)), "message"), err)
	}
	return nil
}

// messagePrinter prints received messages.
type messagePrinter func(w io.Writer, messages []queue.Message) error

func (c *receiveCmd) printer() (messagePrinter, error) {
	switch {
	case c.Output == "json":
		return printMessagesJSON, nil
	case c.Format == "":
		return printMessages, nil
	}
	var current queue.Message
	parts, err := recordcmd.ParseFormat(c.Format, "balsa queue receive", func(letter byte) recordcmd.FormatPart {
		switch letter {
		case 'r':
			return func(*kgo.Record) []byte { return []byte(current.Receipt.String()) }
		case 'd':
			return func(*kgo.Record) []byte { return strconv.AppendInt(nil, int64(current.Deliveries), 10) }
		}
		return recordcmd.Verb(letter)
	})
	if err != nil {
		return nil, err
	}
	return func(w io.Writer, messages []queue.Message) error {
		out := bufio.NewWriter(cli.Verbatim(w))
		for _, current = range messages {
			if err := recordcmd.PrintParts(out, parts, current.Record); err != nil {
				return err
			}
		}
		return out.Flush()
	}, nil
}

func printMessages(w io.Writer, messages []queue.Message) error {
	g := cli.NewGrid("receipt", "deliveries", "key", "value")
	for _, message := range messages {
		g.Add(message.Receipt.String(), message.Deliveries, cell(message.Key), cell(message.Value))
	}
	return g.Write(w)
}

// jsonMessage is one line of --output json.
type jsonMessage struct {
	Receipt     string `json:"receipt"`
	Deliveries  int    `json:"deliveries"`
	LockedUntil int64  `json:"locked_until"` // milliseconds since the epoch
	recordcmd.JSON
}

func printMessagesJSON(w io.Writer, messages []queue.Message) error {
	for _, message := range messages {
		line := jsonMessage{
			message.Receipt.String(), message.Deliveries, message.LockedUntil.UnixMilli(),
			recordcmd.NewJSON(message.Record),
		}
		if err := cli.PrintJSONLine(w, line); err != nil {
			return err
		}
	}
	return nil
}

// cell formats a key or a value for a table. Text that is not printable on one line is quoted.
func cell(b []byte) string {
	text := string(b)
	switch {
	case b == nil:
		return "-"
	case !utf8.ValidString(text), strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }):
		return strconv.Quote(text)
	}
	return text
}
