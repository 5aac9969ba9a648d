package queuecmd

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/internal/textfile"
	"balsa/protocol/queue"
)

// receiptsCmd is embedded by the commands that acknowledge, release, reject or extend received
// messages.
type receiptsCmd struct {
	connect.Connection
	cli.Format
	Receipts []string `arg:"" name:"receipt" help:"Receipts of messages, or - to read them from standard input: the first word of each line."`
	Quiet    bool     `short:"q" help:"No summary."`
}

// acknowledgement is the operation of such a command.
type acknowledgement struct {
	kind    queue.Kind
	span    time.Duration  // of a renewed lock; 0: that of the queue
	failure *queue.Failure // takes the place of kind and span; nil: none
	past    string         // for the summary, such as "acknowledged"
}

// settler is a queue.Queues or a queue.Member.
type settler interface {
	Settle(ctx context.Context, kind queue.Kind, span time.Duration, receipts ...queue.Receipt) map[queue.Receipt]error
	Fail(ctx context.Context, f queue.Failure, receipts ...queue.Receipt) map[queue.Receipt]error
}

func (a acknowledgement) send(ctx context.Context, by settler, receipts ...queue.Receipt) map[queue.Receipt]error {
	if a.failure != nil {
		return by.Fail(ctx, *a.failure, receipts...)
	}
	return by.Settle(ctx, a.kind, a.span, receipts...)
}

// acknowledgedMessages is the summary of such a command.
type acknowledgedMessages struct {
	Done   int             `json:"done"`
	Failed []failedReceipt `json:"failed"`
}

type failedReceipt struct {
	Receipt   string `json:"receipt"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Error     string `json:"error"`
	err       error
}

// acknowledge carries out the operation for every receipt, also if it fails for some.
func (c *receiptsCmd) acknowledge(ctx context.Context, std *cli.Streams, a acknowledgement) error {
	receipts, err := cli.Interruptible(ctx, func() ([]queue.Receipt, error) { return c.parse(std.In) })
	if err != nil {
		return err
	}
	q, err := dialQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer q.close()
	summary := acknowledgedMessages{Failed: []failedReceipt{}}
	failed := a.send(ctx, q, receipts...)
	for _, receipt := range receipts {
		if err, ok := failed[receipt]; ok {
			summary.Failed = append(summary.Failed, failedReceipt{
				receipt.String(), receipt.Topic, receipt.Partition, receipt.Offset, cli.OneLine(err), err,
			})
		}
	}
	summary.Done = len(receipts) - len(failed)
	if c.JSON() {
		if err := cli.PrintJSON(std.Out, summary); err != nil {
			return err
		}
	} else if !c.Quiet && summary.Done > 0 {
		fmt.Fprintf(std.Err, "%s %s\n", a.past, human.Plural(int64(summary.Done), "message"))
	}
	return summary.err(std, a.past)
}

// tableHeader begins the table of `balsa queue receive`; no receipt is this word.
const tableHeader = "RECEIPT"

// withInput returns the arguments of a command. For a dash it adds the first word of each line of in.
func withInput(arguments []string, in io.Reader) ([]string, error) {
	words := slices.Clone(arguments)
	if i := slices.Index(words, "-"); i >= 0 {
		words = slices.Delete(words, i, i+1)
		scanner := bufio.NewScanner(textfile.NewReader(in))
		scanner.Buffer(nil, math.MaxInt) // a table's line has the whole value
		for scanner.Scan() {
			if fields := strings.Fields(scanner.Text()); len(fields) > 0 && fields[0] != tableHeader {
				words = append(words, fields[0])
			}
		}
		if err := scanner.Err(); err != nil {
			return nil, fmt.Errorf("read standard input: %w", err)
		}
	}
	return words, nil
}

// parse reads all receipts, so that a mistake in one of them is found before anything is done.
func (c *receiptsCmd) parse(in io.Reader) ([]queue.Receipt, error) {
	words, err := withInput(c.Receipts, in)
	if err != nil {
		return nil, err
	}
	var receipts []queue.Receipt
	seen := map[queue.Receipt]bool{}
	for _, word := range words {
		receipt, err := queue.ParseReceipt(word)
		if err != nil {
			hint, _ := cli.Explain(err)
			return nil, cli.Usagef(hint, "%q is %w", word, err)
		}
		if !seen[receipt] {
			receipts, seen[receipt] = append(receipts, receipt), true
		}
	}
	return receipts, nil
}

// err prints the failures if there are several. It returns nil if there are none.
func (d *acknowledgedMessages) err(std *cli.Streams, past string) error {
	if len(d.Failed) == 0 {
		return nil
	}
	first := d.Failed[0]
	hint, _ := cli.Explain(first.err)
	hint = cmp.Or(queueHint(first.err), hint)
	if len(d.Failed) == 1 {
		return cli.Failf(hint, "message %s/%d@%d not %s: %w",
			first.Topic, first.Partition, first.Offset, past, first.err)
	}
	for _, failed := range d.Failed {
		fmt.Fprintf(std.Err, "message %s/%d@%d: %s\n", failed.Topic, failed.Partition, failed.Offset, failed.Error)
	}
	return cli.Failf(hint, "%d messages not %s", len(d.Failed), past)
}
