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
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
)

// chosenMessages has the flags of the commands that change messages without a receipt.
type chosenMessages struct {
	connect.Connection
	connect.Registry
	cli.Format
	IDs   []string `arg:"" optional:"" name:"id" help:"Ids of messages, or - for the first word of each line of input."`
	Queue string   `queue:"" placeholder:"NAME" help:"Queue of --key, --deduplication-id, or MessageIds of SQS."`
	Key   string   `xor:"by" placeholder:"KEY" unbounded:"" help:"Choose all messages with this key."`
	Dedup string   `xor:"by" name:"deduplication-id" placeholder:"ID" unbounded:"" help:"Choose those with this id."`
	Quiet bool     `short:"q" help:"No summary."`
}

// messageAction is a command's operation on the chosen messages.
type messageAction struct {
	verb, past   string
	inFlightHint string
	do           func(*queue.Queues, context.Context, ...queue.ID) ([]queue.Cancellation, error)
}

// changedMessage is the result for one id.
type changedMessage struct {
	ID     string   `json:"id"`
	Groups []string `json:"groups,omitempty"` // for which it was changed
	Done   []string `json:"done,omitempty"`   // groups for which nothing was left to change
	Unsure bool     `json:"unsure,omitzero"`
	Error  string   `json:"error,omitempty"`
}

// run changes every message, also if that fails for some.
func (c *chosenMessages) run(ctx context.Context, std *cli.Streams, action messageAction) error {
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
	results := []changedMessage{}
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
				missing := "queue " + c.Queue + " does not have it; it may be done"
				results = append(results, changedMessage{ID: text, Error: missing})
			}
		}
	}
	seen := map[queue.ID]bool{}
	changed, err := action.do(q.Queues, ctx, slices.DeleteFunc(ids, func(id queue.ID) bool {
		again := seen[id]
		seen[id] = true
		return again
	})...)
	if err != nil {
		return q.explain(ctx, err)
	}
	hint := ""
	for _, r := range changed {
		m := changedMessage{ID: r.ID.String(), Groups: r.Groups, Done: r.Done, Unsure: r.Unsure}
		if r.Err != nil {
			m.Error = cli.OneLine(r.Err)
		}
		if errors.Is(r.Err, queue.ErrInFlight) {
			hint = action.inFlightHint
		}
		results = append(results, m)
	}
	if err := c.report(std, action, results); err != nil {
		return cli.Failf(hint, "%w", err)
	}
	return nil
}

// find returns the ids of the messages with --key or --deduplication-id. failed has a result for
// each match in a subscribed topic.
func (c *chosenMessages) find(
	ctx context.Context, std *cli.Streams, q *queueClient,
) (_ []queue.ID, failed []changedMessage, _ error) {
	session, err := c.Schemas(ctx, &c.Connection, q.kafka)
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
		failed = append(failed, changedMessage{ID: id.String(), Error: "it comes from a subscription"})
	}
	return ids, failed, q.explain(ctx, err)
}

// parse reads all ids, so that a mistake in one of them is found before anything is done.
func (c *chosenMessages) parse(words []string) (ids []queue.ID, messageIDs []string, err error) {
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

// report prints the results. It returns an error unless all messages were changed.
func (c *chosenMessages) report(std *cli.Streams, action messageAction, results []changedMessage) error {
	var failed []string
	for _, m := range results {
		switch {
		case m.Error != "" && len(m.Groups) > 0:
			failed = append(failed, fmt.Sprintf("message %s %s only for %s: %s",
				m.ID, action.past, strings.Join(m.Groups, ", "), m.Error))
		case m.Error != "":
			failed = append(failed, fmt.Sprintf("message %s not %s: %s", m.ID, action.past, m.Error))
		case c.JSON():
		case m.Unsure:
			fmt.Fprintf(std.Err, "message %s: an answer was lost, so a worker may have finished it first\n", m.ID)
		case len(m.Done) > 0:
			fmt.Fprintf(std.Err, "message %s: nothing was left to %s for %s\n",
				m.ID, action.verb, strings.Join(m.Done, ", "))
		}
	}
	if c.JSON() {
		if err := cli.PrintJSON(std.Out, results); err != nil {
			return err
		}
	} else if n := len(results) - len(failed); !c.Quiet && (n > 0 || len(failed) == 0) {
		fmt.Fprintf(std.Err, "%s %s\n", action.past, human.Plural(int64(n), "message"))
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
	return fmt.Errorf("%d messages not %s", len(failed), action.past)
}
