package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"syscall"
	"time"

	"balsa/test/queue"
)

// How often a worker misbehaves with a plain message.
const (
	releases = 0.03   // of messages
	hangs    = 0.0005 // of messages: accepted only after their lock has ended
	renewals = 0.0005 // of messages: kept for longer than a lock lasts, with renewals
	deaths   = 0.001  // of rounds: the worker kills itself while it holds messages
)

// clockError is how much earlier than computed a lock may end, because the broker's times are in
// milliseconds.
const clockError = 20 * time.Millisecond

// client is a worker's connection to the queue.
type client interface {
	// receive waits shortly for messages, and returns an entry for the journal for each.
	receive(ctx context.Context) ([]queue.Entry, error)
	// acknowledge carries out intents for messages of the last receive. It returns the places of
	// the messages whose intents the broker has confirmed. It fails if the worker cannot go on.
	acknowledge(intents []intent) ([]queue.Place, error)
	// leave ends the client. It holds no messages then.
	leave() error
}

// intent is the acknowledgement that the worker wants to send for a message.
type intent struct {
	queue.Entry // the delivery

	index int         // of the message in the last receive
	event queue.Event // Accept, Release, Reject or Renewed
}

type worker struct {
	config
	rng     *rand.Rand
	journal *queue.Journal
	client  client
}

func newWorker(c config) (*worker, error) {
	w := &worker{config: c, rng: rand.New(rand.NewPCG(c.seed, uint64(os.Getpid())))}
	var err error
	if w.journal, err = queue.CreateJournal(c.journal); err != nil {
		return nil, err
	}
	if c.sqs != "" {
		w.client = newSQSClient(c, w.journal)
		return w, nil
	}
	w.client, err = newShareConsumer(c, w.journal)
	return w, err
}

// round receives once and handles all messages.
func (w *worker) round(ctx context.Context) error {
	messages, err := w.client.receive(ctx)
	if err != nil || len(messages) == 0 {
		return err
	}
	if err := w.journal.Write(messages...); err != nil {
		return err
	}
	var now, hanging, renewing []intent
	for i, m := range messages {
		kind := queue.Plain
		if m.Message != nil {
			kind = m.Message.Kind
		}
		switch in := (intent{m, i, w.decide(kind)}); {
		case kind == queue.Deadly:
			return die()
		case kind == queue.Hanging:
			hanging = append(hanging, in)
		case kind == queue.Plain && w.rng.Float64() < hangs:
			hanging = append(hanging, in)
		case kind == queue.Plain && w.rng.Float64() < renewals:
			renewing = append(renewing, in)
		default:
			now = append(now, in)
		}
	}
	if w.rng.Float64() < deaths {
		return die()
	}
	if err := w.acknowledge(now); err != nil {
		return err
	}
	if err := w.renew(ctx, renewing); err != nil {
		return err
	}
	return w.hang(ctx, hanging)
}

// die kills the process, as a crash would.
func die() error {
	if err := syscall.Kill(os.Getpid(), syscall.SIGKILL); err != nil {
		return fmt.Errorf("kill myself: %w", err)
	}
	select {} // until the signal arrives
}

// decide returns how the worker will acknowledge a message.
func (w *worker) decide(kind queue.Kind) queue.Event {
	switch {
	case kind == queue.Rejected:
		return queue.Reject
	case kind == queue.Returned, kind == queue.Hanging:
		return queue.Release
	case w.rng.Float64() < releases:
		return queue.Release
	}
	return queue.Accept
}

// acknowledge carries out intents, and writes the confirmed ones to the journal.
func (w *worker) acknowledge(intents []intent) error {
	if len(intents) == 0 {
		return nil
	}
	entries := make([]queue.Entry, len(intents))
	for i, in := range intents {
		entries[i] = queue.Entry{Event: in.event, At: time.Now().UnixNano(), Place: in.Place}
	}
	if err := w.journal.Write(entries...); err != nil {
		return err
	}
	confirmed, err := w.client.acknowledge(intents)
	if err != nil {
		return err
	}
	entries = entries[:0]
	for _, place := range confirmed {
		entries = append(entries, queue.Entry{Event: queue.OK, At: time.Now().UnixNano(), Place: place})
	}
	return w.journal.Write(entries...)
}

// renew keeps messages for longer than a lock lasts, and then accepts them.
func (w *worker) renew(ctx context.Context, intents []intent) error {
	if len(intents) == 0 {
		return nil
	}
	renewals := make([]intent, len(intents))
	for i, in := range intents {
		renewals[i] = intent{in.Entry, in.index, queue.Renewed}
	}
	for range 2 {
		if !pause(ctx, w.lock*2/3) {
			break
		}
		sent := time.Now()
		confirmed, err := w.client.acknowledge(renewals)
		if err != nil {
			return err
		}
		var entries []queue.Entry
		for _, place := range confirmed {
			entries = append(entries, queue.Entry{
				Event: queue.Renewed, At: time.Now().UnixNano(), Place: place,
				Sent: sent.UnixNano(), Until: sent.Add(w.lock - clockError).UnixNano(),
			})
		}
		if err := w.journal.Write(entries...); err != nil {
			return err
		}
	}
	return w.acknowledge(intents)
}

// hang keeps messages until their locks have ended, and then tries to acknowledge them.
func (w *worker) hang(ctx context.Context, intents []intent) error {
	if len(intents) == 0 {
		return nil
	}
	late := time.Duration(w.rng.Int64N(int64(w.lock / 2)))
	pause(ctx, time.Until(time.Unix(0, intents[0].At).Add(w.lock+late)))
	return w.acknowledge(intents)
}

// pause sleeps. It returns false if the context ended first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
