package queue

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"balsa/test/violation"
)

// Violation is a kind of broken promise.
type Violation string

// The ways in which a queue can break its promises.
const (
	MessageLost   Violation = "lost"            // acknowledged to its producer, but neither accepted nor dead-lettered
	Redelivered   Violation = "redelivered"     // delivered after the broker had confirmed its acceptance or rejection
	Usurped       Violation = "usurped"         // acknowledged by a worker whose lock had ended, while another worker had it
	Shared        Violation = "shared"          // locked by two workers at the same time
	Miscounted    Violation = "miscounted"      // delivery counts that repeat, run backwards or exceed the limit
	NotBuried     Violation = "not buried"      // poison that is not in the dead-letter topic
	WronglyBuried Violation = "wrongly buried"  // in the dead-letter topic, but accepted, or without reason
	WrongCount    Violation = "wrong count"     // in the dead-letter topic with another delivery count than it had
	Moved         Violation = "moved"           // at another offset, or with another id, than its producer was told; or stored twice
	Disordered    Violation = "disordered"      // delivered before an earlier message of its producer was done
	OverLimit     Violation = "over the limit"  // more messages of a key in flight than it may have
	OverRate      Violation = "over the rate"   // more deliveries of a key in a period than it may have
	Phantom       Violation = "phantom"         // never written
	Corrupt       Violation = "corrupt"         // the value changed
	Misused       Violation = "misused journal" // the journal of a worker contradicts itself, so the test is wrong
)

// delivery is one delivery of a message to a worker.
type delivery struct {
	worker         int
	count          int32
	sent, received int64
	until          int64 // the lock lasts at least until then, if nothing ends it early
	gaveUp         int64 // when the worker began to acknowledge or release the message; 0: never
	attempt        Event // the worker's last attempt: Accept, Release, Reject, or nothing
	succeeded      int64 // when the broker confirmed the attempt; 0: unknown
}

// history has everything that is known about the message at one place.
type history struct {
	message    Message
	known      bool // whether Message is set
	written    bool // its producer got an acknowledgement
	deliveries []*delivery
	dead       []DeadLetter
}

// DeadLetter is a record of the dead-letter topic.
type DeadLetter struct {
	Place           // of the original
	Message Message // of the value
	Count   int32   // from the headers
	Reason  string
}

// Reasons for dead letters, as balsa writes them.
const (
	ReasonRejected = "rejected"
	ReasonLimit    = "delivery count limit reached"
)

// Checker compares the records of producers and workers with the dead-letter topic. Add everything,
// the entries of each worker in their order, then call Finish. It is not safe for concurrent use.
type Checker struct {
	// Detached says that a lock outlives the connections of its worker, and the leader, as for
	// clients of SQS. They acknowledge deliveries and not messages, so a late one must fail.
	Detached bool
	// Ordered are the producers whose messages are delivered in order, one at a time. The queue
	// stores each of them once.
	Ordered map[int32]bool
	Limits  *Limits // nil: the group has none

	limit       int32 // maximum number of deliveries of a message
	deadLetters bool  // the group has a dead-letter topic
	histories   map[Place]*history
	given       map[int32]int64       // by producer: number of messages that were passed to the client
	held        []map[Place]*delivery // by worker: deliveries that it has not acknowledged or released yet
	lost        [][]int64             // by worker: when it died, and when it may have lost its locks
	nodes       []int64               // when nodes were killed
	report      Report
}

// Report is the outcome of a check.
type Report struct {
	violation.Violations[Violation]

	Written         int64 // acknowledged to producers
	Deliveries      int64
	Accepted        int64 // with success
	Unknown         int64 // acceptances whose answer the worker never got
	Redeliveries    int64 // deliveries after the first of each message
	Expired         int64 // deliveries that the worker did not acknowledge or release before the lock ended
	Renewals        int64
	Late            int64            // attempts to settle a detached delivery when another worker had the message
	Buried          [kindCount]int64 // dead letters by kind; each message counts once
	Doubled         int64            // dead letters after the first of a message
	AtLimit, AtRate int64            // keys that have provably reached their limit in flight, and their rate
}

// String returns the counts for the log.
func (r *Report) String() string {
	buried := make([]string, 0, kindCount)
	for k, n := range r.Buried {
		buried = append(buried, fmt.Sprintf("%d %v", n, Kind(k)))
	}
	return fmt.Sprintf("%d messages, %d deliveries (%d again, %d locks ended or lost, %d renewals), %d accepted, %d with unknown outcome; dead letters: %s; %d doubled",
		r.Written, r.Deliveries, r.Redeliveries, r.Expired, r.Renewals, r.Accepted, r.Unknown, strings.Join(buried, ", "), r.Doubled)
}

func (c *Checker) violate(v Violation, h *history, p Place, format string, args ...any) {
	c.report.Violate(v, "partition %d offset %d: %s%v", p.Partition, p.Offset, fmt.Sprintf(format, args...), h)
}

// String describes the history for an error message.
func (h *history) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n    %v, acknowledged: %t", h.message, h.written)
	for _, d := range h.deliveries {
		fmt.Fprintf(&b, "\n    worker %d: delivery %d, fetch sent %d, received %d, lock until %d, given up %d, %s, success %d",
			d.worker, d.count, d.sent, d.received, d.until, d.gaveUp, cmp.Or(d.attempt, "nothing"), d.succeeded)
	}
	for _, l := range h.dead {
		fmt.Fprintf(&b, "\n    dead letter: count %d, %s", l.Count, l.Reason)
	}
	return b.String()
}

// NewChecker makes a Checker for a group with a delivery limit, and maybe a dead-letter topic.
func NewChecker(limit int32, deadLetters bool) *Checker {
	return &Checker{limit: limit, deadLetters: deadLetters, histories: map[Place]*history{}, given: map[int32]int64{}}
}

func (c *Checker) at(p Place) *history {
	h := c.histories[p]
	if h == nil {
		h = &history{}
		c.histories[p] = h
	}
	return h
}

// Given sets the number of messages that a producer passed to its client.
func (c *Checker) Given(producer int32, messages int64) { c.given[producer] = messages }

// Written adds an acknowledgement that a producer got.
func (c *Checker) Written(p Place, m Message) {
	h := c.at(p)
	c.identify(h, p, m)
	h.written = true
	c.report.Written++
}

// identify sets the message at a place, or checks that it is the known one.
func (c *Checker) identify(h *history, p Place, m Message) {
	if m.ID == "" { // a dead letter, which does not tell the id of its original
		m.ID = h.message.ID
	}
	if h.known && h.message != m {
		c.violate(Moved, h, p, "is also %v", m)
		return
	}
	h.message, h.known = m, true
}

// NodeKilled adds the kill of a node, with a time before it. Every worker may have lost its locks
// then.
func (c *Checker) NodeKilled(at int64) { c.nodes = append(c.nodes, at) }

// Died adds the end of a worker, with a time before it.
func (c *Checker) Died(worker int, at int64) {
	c.grow(worker)
	c.lost[worker] = append(c.lost[worker], at)
}

func (c *Checker) grow(worker int) {
	for len(c.held) <= worker {
		c.held = append(c.held, map[Place]*delivery{})
		c.lost = append(c.lost, nil)
	}
}

// Entry adds the next entry of a worker's journal.
func (c *Checker) Entry(worker int, e Entry) {
	c.grow(worker)
	switch e.Event {
	case Got:
		c.got(worker, e)
		return
	case Lost:
		c.Died(worker, e.At)
		return
	}
	d := c.held[worker][e.Place]
	if d == nil {
		c.violate(Misused, c.at(e.Place), e.Place, "worker %d: %s without a delivery", worker, e.Event)
		return
	}
	switch e.Event {
	case Renewed:
		d.until = max(d.until, e.Until)
		c.report.Renewals++
	case Reused:
		c.violate(Usurped, c.at(e.Place), e.Place, "by worker %d, which had released it before", worker)
	case OK:
		d.succeeded = e.At
		if d.attempt == Accept {
			c.report.Accepted++
		}
	default:
		d.attempt, d.gaveUp = e.Event, e.At
	}
}

func (c *Checker) got(worker int, e Entry) {
	c.report.Deliveries++
	h := c.at(e.Place)
	if e.Message == nil {
		c.violate(Corrupt, h, e.Place, "worker %d got a damaged value", worker)
		return
	}
	c.identify(h, e.Place, *e.Message)
	d := &delivery{worker: worker, count: e.Count, sent: e.Sent, received: e.At, until: e.Until}
	h.deliveries = append(h.deliveries, d)
	c.held[worker][e.Place] = d
}

// Accepted returns the number of confirmed acceptances so far.
func (c *Checker) Accepted() int64 { return c.report.Accepted }

// DeadLetter adds a record of the dead-letter topic.
func (c *Checker) DeadLetter(l DeadLetter) {
	h := c.at(l.Place)
	c.identify(h, l.Place, l.Message)
	h.dead = append(h.dead, l)
}

// Finish checks everything and returns the report.
func (c *Checker) Finish() *Report {
	slices.Sort(c.nodes)
	for _, times := range c.lost {
		slices.Sort(times)
	}
	for p, h := range c.histories {
		if h.known && h.message.Seq >= c.given[h.message.Producer] {
			c.violate(Phantom, h, p, "only %d were written", c.given[h.message.Producer])
		}
		c.checkDeliveries(p, h)
		c.checkFate(p, h)
		c.checkDeadLetters(p, h)
	}
	c.checkOrder()
	c.checkLimits()
	return &c.report
}
