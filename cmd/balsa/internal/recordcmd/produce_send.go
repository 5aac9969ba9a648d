package recordcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/internal/timers"
	"balsa/protocol/queue"
)

const (
	// inputGrace is how long a read may still take after an interrupt.
	inputGrace = 250 * time.Millisecond
	// slowAnswer is the time without an acknowledgement after which the user is told the reason. An
	// interrupted command gives up then.
	slowAnswer = 3 * time.Second
	// clientGrace is added to the delivery timeout, so that the client's own error comes first. That
	// error names the cause.
	clientGrace = 2 * time.Second
	// watchInterval is the step of the tally's clock.
	watchInterval = 100 * time.Millisecond
)

// Sender sends records, and gives up when the cluster does not answer. Kafka's client alone would
// wait for ever for a batch that a broker may have stored. One goroutine may use a Sender.
type Sender struct {
	cmd   *ProduceCmd
	tally *Tally
	// deliver passes a record on. It blocks while the buffer is full and alive has not ended.
	deliver func(*pending)

	// alive outlasts an interrupt, because lines that were taken from a pipe are nowhere else.
	alive   context.Context
	end     context.CancelFunc
	workers sync.WaitGroup // they end with alive
}

// NewSender returns a sender that uses queues, or client if queues is nil. The end of ctx is an
// interrupt. The caller calls Close after the last record.
func (c *ProduceCmd) NewSender(
	ctx context.Context, std *cli.Streams, client *kgo.Client, queues *queue.Queues, tally *Tally,
) *Sender {
	s := &Sender{cmd: c, tally: tally}
	s.alive, s.end = context.WithCancel(context.WithoutCancel(ctx))
	s.deliver = func(p *pending) {
		client.Produce(s.alive, p.record, func(_ *kgo.Record, err error) { tally.done(p, err) })
	}
	if tally.buffers = queues != nil; tally.buffers {
		s.deliver = s.deliverTo(queues)
	}
	s.workers.Go(func() {
		s.watch(ctx, func() {
			if status, err := c.Operator(client).Health(s.alive, 0); err == nil && !status.Healthy {
				fmt.Fprintf(std.Err, "still trying, because %s\n", strings.Join(status.Problems, "; "))
			}
		})
	})
	return s
}

// watch gives up when a record has waited for the delivery timeout. After an interrupt or a failure
// it waits only while acknowledgements come. It calls explain once, when answers are slow.
func (s *Sender) watch(ctx context.Context, explain func()) {
	explained := false
	timers.Every(s.alive, watchInterval, func() {
		oldest, silence := s.tally.advance(watchInterval)
		switch limit := s.cmd.DeliveryLimit; {
		case silence >= slowAnswer && (ctx.Err() != nil || s.tally.hasStopped()):
			s.giveUp(context.Canceled)
		case limit > 0 && oldest >= limit+clientGrace:
			s.giveUp(&cli.Error{
				Err:  fmt.Errorf("no answer came for %s", human.Words(limit)),
				Hint: "see `balsa cluster status`", Code: cli.ExitFailed,
			})
		case oldest >= slowAnswer && !explained:
			explained = true
			s.workers.Go(explain)
		}
	})
}

// giveUp fails the records that have no outcome yet.
func (s *Sender) giveUp(cause error) {
	s.tally.abandon(cause)
	s.end()
}

// Close waits until each record has an outcome or is given up.
func (s *Sender) Close() {
	<-s.tally.settled()
	s.end()
	s.workers.Wait()
}

// Send sends a record. It returns false if the record is not sent, because an earlier one has timed out.
func (s *Sender) Send(record *kgo.Record, at Place) bool {
	p := s.tally.add(record, at)
	if p != nil {
		s.deliver(p)
	}
	return p != nil
}

// SendInput sends the records of an input. It returns when the input or ctx ends, or when a record has
// timed out. Records may still be in flight. name is for messages.
func (s *Sender) SendInput(ctx context.Context, name string, input io.Reader, headers []kgo.RecordHeader) error {
	c := s.cmd
	pieces := c.readPieces(ctx, input)
	hasCR := false // the first line has a carriage return
	for number := 1; ; number++ {
		at := Place{Input: name, Line: number}
		if c.Input == inputFile {
			at.Line = 0
		}
		next, more := s.nextPiece(ctx, pieces)
		switch {
		case !more && s.tally.hasStopped(), !more && ctx.Err() != nil, next.err != nil && ctx.Err() != nil:
			s.tally.stopAt(at)
			return cmp.Or(ctx.Err(), errStopped)
		case !more:
			if hasCR && number == 2 {
				s.tally.noteLoneCR()
			}
			return nil
		case next.err != nil:
			return next.err
		case number == 1:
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
		if !s.Send(record, at) {
			return errStopped
		}
		if c.Input == inputFile {
			return ctx.Err()
		}
	}
}

// errStopped ends the reading after a timeout. The tally has the error that the user is told.
var errStopped = errors.New("an earlier record has timed out")

// nextPiece waits for the input. It returns false if no more is to be read.
func (s *Sender) nextPiece(ctx context.Context, pieces <-chan piece) (next piece, more bool) {
	select { // much faster than the select below
	case next, more = <-pieces:
		return next, more
	default:
	}
	select {
	case next, more = <-pieces:
	case <-s.tally.stopped:
	case <-ctx.Done():
		select {
		case next, more = <-pieces:
		case <-time.After(inputGrace):
		}
	}
	return next, more
}
