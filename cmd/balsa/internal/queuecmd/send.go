package queuecmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/recordcmd"
	"balsa/internal/human"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
)

type sendCmd struct {
	connect.Connection
	cli.Format
	recordcmd.SchemaFlags
	Name         string      `arg:"" queue:"" help:"Queue to send to."`
	Messages     []string    `arg:"" optional:"" name:"message" unbounded:"" help:"Messages (default, and for -: one for each line of standard input)."`
	Key          string      `short:"k" unbounded:"" help:"Key for all messages; an ordered queue delivers those with the same key in order."`
	KeySeparator string      `short:"K" placeholder:"SEP" help:"Split each message at the first SEP into key and value."`
	Header       []string    `short:"H" sep:"none" placeholder:"NAME=VALUE" unbounded:"" help:"Header for all messages, may be repeated."`
	Delay        *cli.Period `xor:"when" placeholder:"DURATION" help:"Deliver the messages after this time, such as 15m or 365d; up to 10 years."`
	At           string      `xor:"when" placeholder:"TIME" help:"Deliver the messages at a time, such as 18:30, 2026-01-31 08:00 or the output of date +%s."`
	Priority     string      `placeholder:"high|normal|low" help:"Urgent ones go first; a number with --max-priority."`
	TTL          *cli.Period `name:"ttl" placeholder:"DURATION" help:"How long the messages wait at most."`
	ID           string      `name:"deduplication-id" placeholder:"ID" unbounded:"" help:"Id of the message; a queue with --deduplicate or --unique stores it only once."`
	IDs          bool        `name:"ids" help:"Print the id of each message, for queue cancel, and the beginning of its value."`
	Quiet        bool        `short:"q" help:"No summary. Duplicates are still reported."`

	due   string        // for the summary: how --delay or --at was understood
	last  queue.ID      // for the summary: the message that was stored last
	twin  queue.ID      // for the summary: the earlier message of the last duplicate
	ahead time.Duration // until the messages are due
}

// Help is shown below the flags.
func (c *sendCmd) Help() string {
	return `Examples:
  balsa queue send jobs "resize cat.png" "resize dog.png"
  balsa queue send mails --delay 15m <reminders.txt
  balsa queue send mails --priority high "reset the password of ada"
  balsa queue send payments --key-separator : alice:10 bob:7
  balsa queue send orders --deduplication-id order-17 "17: two apples"

The exit code is 0 only if every message was acknowledged: then it is on the disks of a majority of its replicas.
A duplicate that the queue does not store is reported, and is no error.`
}

// Run sends the messages and waits for the acknowledgements.
func (c *sendCmd) Run(ctx context.Context, std *cli.Streams) error {
	headers, err := recordcmd.ParseHeaders(c.Header)
	if err != nil {
		return err
	}
	if c.Key != "" && c.KeySeparator != "" {
		return cli.Usagef("", "--key and --key-separator exclude each other")
	}
	if c.IDs && c.JSON() {
		return cli.Usagef("", "--ids and --output json exclude each other")
	}
	if c.ID != "" {
		if len(c.Messages) != 1 || c.Messages[0] == "-" {
			return cli.Usagef("", "--deduplication-id is for one message")
		}
		headers = append(headers, queue.DeduplicationID(c.ID))
	}
	now := time.Now()
	later, err := c.when(now)
	if err != nil {
		return err
	}
	headers = slices.Concat(headers, c.rules(), later)
	if err := queueing.CheckTyped(now, headers...); err != nil {
		return cli.Usagef("see --delay, --at, --priority and --ttl; give each once, as a flag or a header", "%w", err)
	}
	// `balsa produce` reads the input, and Queues.Send sends it.
	producer := &recordcmd.ProduceCmd{
		Connection: c.Connection, Format: c.Format, Topic: c.Name, Key: c.Key, KeySeparator: c.KeySeparator, Partition: -1, Compression: "none", Acks: "all",
		Idempotent: true, Linger: time.Millisecond, MaxRecord: 1 << 20, DeliveryLimit: 30 * time.Second, Quiet: c.Quiet,
		TellsDuplicates: true,
	}
	options, err := producer.Options()
	if err != nil {
		return err
	}
	q, err := dialQueues(ctx, &c.Connection, options...)
	if err != nil {
		return err
	}
	defer q.close()
	if err := producer.LoadSchemas(ctx, std, &c.Connection, q.kafka, c.SchemaFlags); err != nil {
		return err
	}
	if err := c.check(ctx, q, c.due != "" || c.Priority != "" || c.TTL != nil); err != nil {
		return err
	}
	for _, note := range q.Ineffective(ctx, c.Name, headers) {
		cli.Warnf(std, "%s", note)
	}
	tally := recordcmd.NewTally()
	tally.Stored = func(record *kgo.Record) { c.acknowledged(std, record) }
	sender := producer.NewSender(ctx, std, q.kafka, q.Queues, tally)
	sendErr := c.send(ctx, sender, std, producer, headers)
	sender.Close()
	return c.finish(ctx, std, producer, tally, sendErr)
}

// acknowledged notes the id of a message. With --ids it prints it.
func (c *sendCmd) acknowledged(std *cli.Streams, record *kgo.Record) {
	id := queue.IDOf(record)
	if c.IDs {
		fmt.Fprintf(std.Out, "%s  %s\n", id, short(record.Value))
	}
	if !queue.IsDuplicate(record) {
		c.last = id
	} else if c.twin = id; c.IDs {
		c.tellTwin(std)
	}
}

func (c *sendCmd) tellTwin(std *cli.Streams) {
	same := "id or content"
	if c.ID != "" {
		same = "id"
	}
	fmt.Fprintf(std.Err, "not stored: %s has this %s\n", c.twin, same)
}

// when returns the header with the delay or the delivery time, or nothing. It also sets c.due and
// c.ahead.
func (c *sendCmd) when(now time.Time) ([]kgo.RecordHeader, error) {
	tooFar := queue.ErrTooFar.Error()
	if c.Delay != nil {
		if c.ahead = c.Delay.Duration(); c.ahead > queue.MaxFarDelay {
			return nil, cli.Usagef(tooFar, "--delay is too long")
		}
		if c.ahead > 0 {
			c.due = ", due after " + human.Words(c.ahead)
		}
		return []kgo.RecordHeader{queue.Delay(c.ahead)}, nil // 0 overrides the delay of the queue
	}
	if c.At == "" {
		return nil, nil
	}
	at, err := human.Time(c.At, now, human.Future)
	if err != nil {
		return nil, cli.Usagef("", "--at %w", err)
	}
	if c.ahead = at.Sub(now); c.ahead > queue.MaxFarDelay {
		return nil, cli.Usagef(tooFar, "--at is too far ahead: %s", human.Describe(at, now))
	}
	c.due = ", due at " + human.Describe(at, now)
	return []kgo.RecordHeader{queue.DeliverAt(at)}, nil
}

// rules returns the headers for --ttl and --priority.
func (c *sendCmd) rules() (headers []kgo.RecordHeader) {
	if c.TTL != nil {
		ms := strconv.AppendInt(nil, c.TTL.Duration().Milliseconds(), 10)
		headers = append(headers, kgo.RecordHeader{Key: queueing.TTLHeader, Value: ms})
	}
	if c.Priority != "" {
		level := strings.ToLower(strings.TrimSpace(c.Priority))
		headers = append(headers, kgo.RecordHeader{Key: queue.Normal.Header().Key, Value: []byte(level)})
	}
	return headers
}

// check fails if the topic does not exist, because sending would create it. A delay or a priority
// needs a queue: other topics ignore it.
func (c *sendCmd) check(ctx context.Context, q *queueClient, needsQueue bool) error {
	ctx, cancel := q.limited(ctx)
	defer cancel()
	err := q.Exists(ctx, c.Name)
	if _, other := errors.AsType[*queue.NotQueueError](err); other && !needsQueue {
		return nil
	}
	if err == nil { // before any input is read
		err = q.CheckDelay(ctx, c.ahead)
	}
	return q.explain(ctx, err)
}

// send sends the messages in their order. For a dash, and if there are no messages, it sends the
// lines of standard input.
func (c *sendCmd) send(
	ctx context.Context, sender *recordcmd.Sender, std *cli.Streams, producer *recordcmd.ProduceCmd,
	headers []kgo.RecordHeader,
) error {
	if len(c.Messages) == 0 {
		return c.sendInput(ctx, sender, std, headers)
	}
	for i, message := range c.Messages {
		if message == "-" {
			if err := c.sendInput(ctx, sender, std, headers); err != nil {
				return err
			}
			continue
		}
		record, err := producer.Record(i+1, []byte(message))
		if err != nil {
			return err
		}
		record.Headers = headers
		if !sender.Send(record, recordcmd.Place{Input: fmt.Sprint("message ", i+1)}) {
			break // the tally has the error
		}
	}
	return nil
}

func (c *sendCmd) sendInput(
	ctx context.Context, sender *recordcmd.Sender, std *cli.Streams, headers []kgo.RecordHeader,
) error {
	if cli.IsTerminal(std.In) && !c.Quiet {
		fmt.Fprintln(std.Err, "type one message per line; Ctrl-D ends")
	}
	if err := sender.SendInput(ctx, "standard input", std.In, headers); err != nil {
		return fmt.Errorf("read standard input: %w", err)
	}
	return nil
}

// finish prints the summary in the words of queues.
func (c *sendCmd) finish(
	ctx context.Context, std *cli.Streams, producer *recordcmd.ProduceCmd, tally *recordcmd.Tally, sendErr error,
) error {
	summary, name := tally.Summary(c.Name), typedIn(ctx).names.Label(c.Name)
	if !c.JSON() && !c.Quiet && (summary.Records > 0 || summary.Duplicates == 0) {
		id := ""
		if summary.Records == 1 && c.ahead > 0 && !c.IDs { // there is time to cancel it
			id = ", id " + c.last.String()
		}
		fmt.Fprintf(std.Err, "sent %s to %s%s%s\n", human.Plural(summary.Records, "message"), name, c.due, id)
	}
	switch {
	case c.JSON() || c.IDs || summary.Duplicates == 0:
	case summary.Duplicates == 1 && summary.Records == 0:
		c.tellTwin(std)
	default:
		fmt.Fprintf(std.Err, "not stored: %s of messages in %s\n", human.Plural(summary.Duplicates, "duplicate"), name)
	}
	producer.Quiet = true
	return producer.Finish(std, tally, sendErr)
}
