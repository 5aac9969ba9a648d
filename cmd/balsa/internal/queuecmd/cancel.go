package queuecmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/internal/rules/queueing"
	"balsa/protocol/queue"
)

type cancelCmd struct {
	connect.Connection
	connect.Registry
	cli.Format
	IDs   []string `arg:"" optional:"" name:"id" help:"Ids of messages, or - for the first word of each line of input."`
	Queue string   `placeholder:"NAME" help:"Queue of --key, --deduplication-id, or MessageIds of SQS."`
	Key   string   `xor:"by" placeholder:"KEY" unbounded:"" help:"Cancel all messages with this key."`
	Dedup string   `xor:"by" name:"deduplication-id" placeholder:"ID" unbounded:"" help:"Cancel those with this id."`
	Quiet bool     `short:"q" help:"No summary."`
}

// Help is shown below the flags.
func (c *cancelCmd) Help() string {
	return `A message can be cancelled while it waits, but not while a worker has it. No group gets it afterwards, and it does not
become a dead letter. ` + "`balsa queue send --ids` and `balsa queue peek --ids`" + ` show the ids.

Examples:
  balsa queue cancel mail/0@17
  balsa queue cancel --queue mail --key user-17
  balsa queue cancel --queue mail 5f0c1b1e-7a43-8c11-9d27-0b6f3c1e2a90`
}

// cancelledMessage is the result for one id.
type cancelledMessage struct {
	ID     string   `json:"id"`
	Groups []string `json:"groups,omitempty"` // for which it was cancelled
	Done   []string `json:"done,omitempty"`   // groups for which nothing was left to cancel
	Unsure bool     `json:"unsure,omitempty"`
	Error  string   `json:"error,omitempty"`
}

// Run cancels every message, also if that fails for some.
func (c *cancelCmd) Run(ctx context.Context, std *cli.Streams) error {
	switch searches := c.Key != "" || c.Dedup != ""; {
	case searches == (len(c.IDs) > 0):
		return cli.Usagef("", "name the messages by their ids, by --key, or by --deduplication-id")
	case searches && c.Queue == "":
		return cli.Usagef("", "--key and --deduplication-id need --queue")
	}
	words, err := cli.Interruptible(ctx, func() ([]string, error) { return withInput(c.IDs, std.In) })
	if err != nil {
		return err
	}
	ids, messageIDs, err := c.parse(words)
	if err != nil {
		return err
	}
	q, err := dialQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer q.close()
	results := []cancelledMessage{}
	if len(c.IDs) == 0 {
		if ids, results, err = c.find(ctx, std, q); err != nil {
			return err
		}
	}
	if len(messageIDs) > 0 {
		found, err := q.FindMessageIDs(ctx, c.Queue, messageIDs...)
		if err != nil {
			return q.explain(ctx, err)
		}
		for _, text := range messageIDs {
			if id, ok := found[text]; ok {
				ids = append(ids, id)
			} else {
				results = append(results, cancelledMessage{ID: text, Error: "queue " + c.Queue + " does not have it; it may be done"})
			}
		}
	}
	seen := map[queue.ID]bool{}
	cancelled, err := q.Cancel(ctx, slices.DeleteFunc(ids, func(id queue.ID) bool {
		again := seen[id]
		seen[id] = true
		return again
	})...)
	if err != nil {
		return q.explain(ctx, err)
	}
	for _, r := range cancelled {
		m := cancelledMessage{ID: r.ID.String(), Groups: r.Groups, Done: r.Done, Unsure: r.Unsure}
		if r.Err != nil {
			m.Error = cli.OneLine(r.Err)
		}
		results = append(results, m)
	}
	return c.report(std, results)
}

// find returns the ids of the messages with --key or --deduplication-id. failed has a result for
// each match in a subscribed topic.
func (c *cancelCmd) find(
	ctx context.Context, std *cli.Streams, q *queueClient,
) (_ []queue.ID, failed []cancelledMessage, _ error) {
	session, err := c.Schemas(&c.Connection)
	if err != nil {
		return nil, nil, err
	}
	search := queue.Search{
		Key: c.Key, ID: c.Dedup, OnlyDeduplicationID: true,
		HasKey: session.KeyMatcher(ctx, c.Key), OnDenied: warnDenied(std),
	}
	ids, subscribed, err := q.FindIDs(ctx, c.Queue, search)
	if err == nil && len(ids)+len(subscribed) == 0 {
		return nil, nil, fmt.Errorf("queue %s has no message with %q; it may be done", c.Queue, c.Key+c.Dedup)
	}
	for _, id := range subscribed {
		failed = append(failed, cancelledMessage{ID: id.String(), Error: "it comes from a subscription"})
	}
	return ids, failed, q.explain(ctx, err)
}

// parse reads all ids, so that a mistake in one of them is found before anything is done.
func (c *cancelCmd) parse(words []string) (ids []queue.ID, messageIDs []string, err error) {
	for _, word := range words {
		id, err := queue.ParseID(word)
		switch _, isUUID := queueing.ParseMessageID(word); {
		case word == "ID" && slices.Contains(c.IDs, "-"): // the header of `balsa queue peek --ids`
		case isUUID && c.Queue == "":
			return nil, nil, cli.Usagef("name its queue with --queue", "%s is a MessageId of SQS", word)
		case isUUID:
			messageIDs = append(messageIDs, word)
		case err != nil:
			return nil, nil, cli.Usagef("`balsa queue peek --ids` shows the ids of waiting messages", "%w", err)
		case c.Queue != "" && id.Queue != c.Queue:
			return nil, nil, cli.Usagef("", "%s is no message of queue %s", id, c.Queue)
		default:
			ids = append(ids, id)
		}
	}
	return ids, messageIDs, nil
}

// report prints the results. It returns an error unless all messages were cancelled.
func (c *cancelCmd) report(std *cli.Streams, results []cancelledMessage) error {
	var failed []string
	for _, m := range results {
		switch {
		case m.Error != "" && len(m.Groups) > 0:
			failed = append(failed, fmt.Sprintf("message %s cancelled only for %s: %s", m.ID, strings.Join(m.Groups, ", "), m.Error))
		case m.Error != "":
			failed = append(failed, fmt.Sprintf("message %s not cancelled: %s", m.ID, m.Error))
		case c.JSON():
		case m.Unsure:
			fmt.Fprintf(std.Err, "message %s: an answer was lost, so a worker may have finished it first\n", m.ID)
		case len(m.Done) > 0:
			fmt.Fprintf(std.Err, "message %s: nothing was left to cancel for %s\n", m.ID, strings.Join(m.Done, ", "))
		}
	}
	if c.JSON() {
		if err := cli.PrintJSON(std.Out, results); err != nil {
			return err
		}
	} else if n := len(results) - len(failed); !c.Quiet && (n > 0 || len(failed) == 0) {
		fmt.Fprintf(std.Err, "cancelled %s\n", human.Plural(int64(n), "message"))
	}
	switch len(failed) {
	case 0:
		return nil
	case 1:
		return errors.New(failed[0])
	}
	for _, line := range failed {
		fmt.Fprintln(std.Err, line)
	}
	return fmt.Errorf("%d messages not cancelled", len(failed))
}
