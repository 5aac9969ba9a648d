package work

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// receiver is a way in which a worker gets messages.
type receiver interface {
	receive(limit int, wait time.Duration) ([]delivery, error)
	// acknowledge returns an error for each delivery, which may be nil.
	acknowledge(op history.Op, span time.Duration, deliveries []delivery) []error
	// can reports whether the receiver has a decision. One that can extend also has delays, and
	// lets a worker forget a message.
	can(op history.Op) bool
	close()
}

// delivery is a message that a worker holds.
type delivery struct {
	history.Event
	handle any // of the receiver
}

// work receives messages, and decides about them at random.
func work(c *Client, d receiver) {
	defer d.close()
	// In a rush it does not pause while there are messages.
	for busy := false; busy && c.Has(plan.Rushes) && c.loads(0) || c.next(); {
		deliveries, err := d.receive(pick(1, 3, 10), pick(0, time.Second))
		c.complain("receive", err)
		decisions := map[history.Op][]delivery{}
		for _, m := range deliveries {
			c.note(m.Event)
			op := history.Accept
			sides := 30
			if c.Has(plan.Poisoned) || c.Has(plan.Rushes) {
				sides = 8
			}
			switch dice := rand.IntN(sides); {
			case dice < 3:
				op = history.Release
			case dice == 3 && d.can(history.Reject):
				op = history.Reject
			case dice == 4 && d.can(history.Extend):
				op = history.Extend
			case dice == 5 && d.can(history.Extend):
				continue // the worker forgets it
			}
			decisions[op] = append(decisions[op], m)
		}
		if len(deliveries) > 0 && !c.Plan.Calm() && rand.IntN(40) == 0 {
			c.sleep(rand.N(2 * visibility)) // the lock may end
		}
		if len(deliveries) > 0 && (c.Has(plan.PerKey) || c.Has(plan.Exceptions)) && rand.IntN(2) == 0 {
			c.sleep(rand.N(visibility / 8)) // other workers ask meanwhile
		}
		for op, deliveries := range decisions {
			var span time.Duration
			if d.can(history.Extend) && (op == history.Extend || op == history.Release && rand.IntN(2) == 0) {
				span = rand.N(longestDelay).Truncate(time.Second) + time.Second
			}
			// In a rush, single messages come back while other workers fetch.
			size := len(deliveries)
			if c.Has(plan.Rushes) && op == history.Release {
				size, span = 1, 0
			}
			for some := range slices.Chunk(deliveries, size) {
				err = errors.Join(err, decide(c, d, op, span, some))
			}
		}
		c.done(err)
		busy = err == nil && len(deliveries) > 0
	}
}

// decide acknowledges deliveries, and records that.
func decide(c *Client, d receiver, op history.Op, span time.Duration, deliveries []delivery) (err error) {
	if len(deliveries) == 0 {
		return nil
	}
	var calls []call
	for _, m := range deliveries {
		calls = append(calls, c.begin(history.Event{
			Op: op, Group: m.Group, ID: m.ID, Partition: m.Partition, Offset: m.Offset, Count: m.Count, Receipt: m.Receipt, Span: span,
		}))
	}
	for i, result := range d.acknowledge(op, span, deliveries) {
		if !errors.Is(result, errNoAnswer) {
			err = errors.Join(err, calls[i].end(result))
		}
	}
	return err
}

// errNoAnswer is the result of a decision whose answer says nothing about its effect.
var errNoAnswer = errors.New("no answer")
