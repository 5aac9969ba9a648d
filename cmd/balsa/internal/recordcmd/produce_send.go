package recordcmd

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/protocol/queue"
)

// inputGrace is how long a read may still take after an interrupt.
const inputGrace = 250 * time.Millisecond

// Send produces the records of an input. It returns when the input or the context ends; records may
// still be in flight.
func (c *ProduceCmd) Send(
	ctx context.Context, client *kgo.Client, input io.Reader, headers []kgo.RecordHeader, tally *Tally,
) error {
	pieces := c.readPieces(ctx, input)
	number, hasCR := 0, false // the first line has a carriage return
	for {
		var next piece
		var more bool
		select {
		case next, more = <-pieces:
		case <-ctx.Done():
			select { // lines that were taken from a pipe are nowhere else
			case next, more = <-pieces:
			case <-time.After(inputGrace):
			}
		}
		if !more {
			if hasCR && number == 1 {
				tally.noteLoneCR()
			}
			return ctx.Err()
		}
		if next.err != nil {
			return next.err
		}
		if number++; number == 1 {
			hasCR = c.Input != inputFile && hasLoneCR(next.text)
		}
		if c.skips(next.text) {
			continue
		}
		record, err := c.Record(number, next.text)
		if err != nil && hasCR && number == 1 {
			return cli.Failf(loneCRHint, "%w", err)
		}
		if err != nil {
			return err
		}
		record.Headers = append(record.Headers, headers...)
		// Not ctx: its end would abandon records that the client already has.
		c.deliver(context.WithoutCancel(ctx), client, record, tally)
	}
}

// deliver hands a record to the client. The client's own delivery timeout counts from the record's
// timestamp, so a record that brings an old one has a timeout here instead.
func (c *ProduceCmd) deliver(ctx context.Context, client *kgo.Client, record *kgo.Record, tally *Tally) {
	if c.Deliver != nil {
		c.Deliver(record)
		return
	}
	if c.Input != inputJSON {
		client.Produce(ctx, record, tally.Done)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, c.DeliveryLimit)
	client.Produce(ctx, record, func(record *kgo.Record, err error) {
		cancel()
		tally.Done(record, err)
	})
}

// slowAnswer is the time without an outcome after which the user is told the reason.
const slowAnswer = 3 * time.Second

// AwaitAcknowledgements waits until all records are delivered or have failed. The client reports a
// failure only when the time for a record is over. So after slowAnswer the user is told the
// problems of the cluster. flush is that of DeliverTo.
func (c *ProduceCmd) AwaitAcknowledgements(ctx context.Context, client *kgo.Client, out io.Writer, flush func()) error {
	// Not ctx: after an interrupt, the records that were read are still delivered.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.DeliveryLimit+c.Timeout)
	defer cancel()
	flushed := make(chan error, 1)
	go func() {
		err := client.Flush(ctx)
		flush()
		flushed <- err
	}()
	var err error
	select {
	case err = <-flushed:
	case <-time.After(slowAnswer):
		if status, unknown := c.Operator(client).Health(ctx, 0); unknown == nil && !status.Healthy {
			fmt.Fprintf(out, "still trying, because %s\n", strings.Join(status.Problems, "; "))
		}
		err = <-flushed
	}
	if err != nil {
		return fmt.Errorf("wait for acknowledgements: %w", err)
	}
	return nil
}

// Tally counts the outcome of records.
type Tally struct {
	// Stored is called for each acknowledged record, also a duplicate, one at a time. It may be nil.
	Stored func(*kgo.Record)

	start   time.Time
	onFirst func() // called for the first acknowledged record; may be nil

	mu         sync.Mutex // guards all below
	records    int64
	bytes      int64
	failed     int64
	duplicates int64
	loneCR     bool // an input was one line with carriage returns in it
	first      error
	partitions map[int32]offsetRange
}

// offsetRange has the offsets of the records that one partition got from this process. If all were
// duplicates, Records is 0 and the offsets are those of the originals. So a script that repeats a
// send learns where its message is.
type offsetRange struct {
	First   int64 `json:"first_offset"`
	Last    int64 `json:"last_offset"`
	Records int64 `json:"records"`
}

// NewTally returns a tally that starts now.
func NewTally() *Tally { return &Tally{start: time.Now(), partitions: map[int32]offsetRange{}} }

// Done is the client's callback for every record.
func (t *Tally) Done(record *kgo.Record, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		t.failed++
		if t.first == nil {
			t.first = err
		}
		return
	}
	duplicate := queue.IsDuplicate(record)
	if !duplicate && t.records == 0 && t.onFirst != nil {
		t.onFirst()
	}
	if t.Stored != nil {
		t.Stored(record)
	}
	seen, ok := t.partitions[record.Partition]
	if duplicate {
		t.duplicates++
		if !ok {
			seen.First, seen.Last = record.Offset, record.Offset
		} else if seen.Records == 0 {
			seen.First, seen.Last = min(seen.First, record.Offset), max(seen.Last, record.Offset)
		}
		t.partitions[record.Partition] = seen
		return
	}
	t.records++
	t.bytes += int64(len(record.Key) + len(record.Value))
	if seen.Records == 0 {
		seen.First = record.Offset
	}
	seen.Last = record.Offset
	seen.Records++
	t.partitions[record.Partition] = seen
}

// progress describes the records so far. read is the part of the input that was read, and total its
// size, or 0 if that is unknown.
func (t *Tally) progress(read, total int64) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := fmt.Sprintf("%s (%s) so far", human.Plural(t.records, "record"), human.Bytes(t.bytes))
	if total > 0 {
		text += fmt.Sprintf(", %d%% of the input", min(100, 100*read/total))
	}
	return text
}

func (t *Tally) noteLoneCR() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.loneCR = true
}

func (t *Tally) firstError() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.first
}

// Summary is the outcome, as --output json prints it.
type Summary struct {
	Topic      string                `json:"topic"`
	Records    int64                 `json:"records"` // acknowledged, without Duplicates
	Bytes      int64                 `json:"bytes"`   // keys and values of the acknowledged
	Failed     int64                 `json:"failed"`
	Duplicates int64                 `json:"duplicates,omitempty"` // not stored: the queue has their id or content
	Seconds    float64               `json:"seconds"`
	Partitions map[int32]offsetRange `json:"partitions"`

	loneCR bool
}

// Summary returns the outcome so far.
func (t *Tally) Summary(topic string) Summary {
	t.mu.Lock()
	defer t.mu.Unlock()
	return Summary{
		Topic: topic, Records: t.records, Bytes: t.bytes, Failed: t.failed, Duplicates: t.duplicates,
		Seconds: time.Since(t.start).Seconds(), Partitions: t.partitions, loneCR: t.loneCR,
	}
}
