package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/recordcmd"
	"balsa/protocol/queue"
)

type peekCmd struct {
	connect.Connection
	connect.Registry
	Name   string  `arg:"" queue:"" help:"Queue to look into."`
	Group  string  `short:"g" placeholder:"NAME" help:"Group whose messages to show (default: the one with the queue's name)."`
	Max    int     `short:"n" default:"10" placeholder:"N" help:"Show the oldest N messages (default ${default})."`
	State  string  `placeholder:"STATE" help:"Only messages that are waiting, in-flight or delayed."`
	Key    *string `xor:"by" placeholder:"KEY" unbounded:"" help:"Only messages with this key."`
	ID     *string `xor:"by" placeholder:"ID" unbounded:"" help:"Only this id, deduplication id or MessageId."`
	IDs    bool    `name:"ids" help:"Begin each line with the id of its message, for queue cancel."`
	Output string  `short:"o" enum:"table,json" default:"table" help:"table, or json: one object per line."`
}

// Help is shown below the flags.
func (c *peekCmd) Help() string {
	return `Shows messages that are not done, from the oldest on. DUE is the end of a delay or of a
visibility timeout, and HOLDER the worker that has the message. A search by key or id may read the whole queue.

Examples:
  balsa queue peek mail --state in-flight
  balsa queue peek mail --key user-17 --ids`
}

// search checks the flags. An empty key is refused: it would match all messages, and the output
// may be piped to `queue cancel`.
func (c *peekCmd) search() (s queue.Search, err error) {
	s = queue.Search{Group: c.Group, Key: *cmp.Or(c.Key, new("")), ID: *cmp.Or(c.ID, new(""))}
	switch {
	case c.Max < 1 || c.Max > maxReceive:
		return s, cli.Usagef("", "--max must be 1 to %d", maxReceive)
	case c.IDs && c.Output == "json":
		return s, cli.Usagef("", "--ids and --output json exclude each other")
	case (c.Key != nil || c.ID != nil) && s.Key+s.ID == "":
		return s, cli.Usagef("", "--key and --id cannot be empty")
	case c.State != "":
		if s.State, err = queue.ParseMessageState(c.State); err != nil {
			return s, cli.Usagef("`balsa queue dead-letters` shows the dead ones", "--state: %w", err)
		}
	}
	return s, nil
}

// Run prints the messages.
func (c *peekCmd) Run(ctx context.Context, std *cli.Streams) error {
	search, err := c.search()
	if err != nil {
		return err
	}
	q, err := dialQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer q.close()
	session, err := c.Schemas(ctx, &c.Connection, q.kafka)
	if err != nil {
		return err
	}
	decoder := recordcmd.NewDecoder(session, std)
	defer decoder.Finish()
	search.HasKey, search.OnDenied = session.KeyMatcher(ctx, search.Key), warnDenied(std)
	found, err := q.Find(ctx, c.Name, search, c.Max+1)
	if err != nil {
		return q.explain(ctx, err)
	}
	if err := c.print(ctx, std, decoder, found[:min(len(found), c.Max)]); err != nil {
		return fmt.Errorf("write output: %w", err)
	}
	if len(found) > 0 && found[0].State == queue.UnknownState {
		if missing, ok := errors.AsType[*queue.GroupError](q.Reads(ctx, cmp.Or(c.Group, c.Name), c.Name)); ok {
			fmt.Fprintf(std.Err, "states differ by group; choose --group %s\n", strings.Join(missing.Groups, " or "))
		}
	}
	if len(found) > c.Max && c.State+search.Key+search.ID != "" {
		fmt.Fprintln(std.Err, "more messages match; --max shows them")
	}
	return nil
}

// warnDenied returns a queue.Search.OnDenied that warns of an incomplete search.
func warnDenied(std *cli.Streams) func(topic string) {
	return func(topic string) {
		cli.Warnf(std, "the subscribed topic %s was not searched, because you may not read it", topic)
	}
}

// jsonPeeked is one line of --output json.
type jsonPeeked struct {
	recordcmd.JSON

	Status jsonStatus `json:"status"`
}

type jsonStatus struct {
	ID         string             `json:"id"`
	State      queue.MessageState `json:"state"`
	Due        int64              `json:"due,omitzero"` // milliseconds since the epoch
	Deliveries int                `json:"deliveries"`
	Priority   string             `json:"priority"`
	Holder     string             `json:"holder,omitempty"`
	LastError  string             `json:"last_error,omitempty"`
}

func (c *peekCmd) print(
	ctx context.Context, std *cli.Streams, d *recordcmd.Decoder, found []queue.Found,
) error {
	switch {
	case c.Output == "json":
	case len(found) == 0:
		fmt.Fprintln(std.Err, "no messages")
	default:
		for i := range found {
			found[i].Record = d.Text(ctx, found[i].Record, true)
		}
		return c.table(found).Write(std.Out)
	}
	for _, m := range found {
		status := jsonStatus{
			ID: queue.IDOf(m.Record).String(), State: m.State, Due: max(m.Due.UnixMilli(), 0),
			Deliveries: m.Deliveries, Priority: m.Priority.String(), Holder: m.Holder, LastError: m.LastError,
		}
		line := jsonPeeked{d.JSON(ctx, m.Record), status}
		if err := cli.PrintJSONLine(std.Out, line); err != nil {
			return err
		}
	}
	return nil
}

func (c *peekCmd) table(found []queue.Found) *cli.Grid {
	header := []any{"partition", "offset"}
	place := func(m queue.Found) []any { return []any{m.Partition, m.Offset} }
	if c.IDs {
		header, place = []any{"id"}, func(m queue.Found) []any { return []any{queue.IDOf(m.Record).String()} }
	} else if slices.ContainsFunc(found, func(m queue.Found) bool { return m.Topic != c.Name }) {
		header[0] = "topic/partition"
		place = func(m queue.Found) []any { return []any{fmt.Sprintf("%s/%d", m.Topic, m.Partition), m.Offset} }
	}
	header = append(header, "sent", "key", "value", "state", "due", "deliveries", "priority", "holder", "last error")
	g := cli.NewGrid(header...)
	for _, m := range found {
		due := "-"
		if !m.Due.IsZero() {
			due = clock(m.Due)
		}
		g.Add(append(place(m), clock(m.Timestamp), short(m.Key), short(m.Value), m.State, due,
			cli.Count(int64(m.Deliveries)), m.Priority.String(), cmp.Or(m.Holder, "-"), cmp.Or(m.LastError, "-"))...)
	}
	return g
}

// clock formats a time for a table. A record without a timestamp gets a dash.
func clock(t time.Time) string {
	if t.UnixMilli() == -1 {
		return "-"
	}
	return t.UTC().Format(time.RFC3339)
}

// maxCell is the number of characters that tables show of a key or a value.
const maxCell = 60

// short formats the beginning of a key or a value for a table.
func short(b []byte) string {
	text := []rune(cell(b))
	if len(text) > maxCell {
		return string(text[:maxCell-1]) + "…"
	}
	return string(text)
}
