// Package history records what the clients of a run asked for, and what they got.
package history

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"balsa/protocol/rules/priority"
)

// Op is a kind of event. Its comment names the fields of Event that it uses.
type Op string

// The events of streams and transactions.
const (
	Send     Op = "send"     // ID, Key, Label, Txn; Span is a delay; the place if it is OK
	Read     Op = "read"     // ID, Key, Label and the place; Group for a member
	Final    Op = "final"    // the same, by the reader that reads everything in the end
	Assign   Op = "assign"   // Partition: the reader may continue anywhere in it
	Start    Op = "start"    // the place is the log start
	Truncate Op = "truncate" // asks to move the log start to the place
	End      Op = "end"      // the place is the log end of a restored partition
	Commit   Op = "commit"   // Txn
	Abort    Op = "abort"    // Txn
)

// The events of committed offsets and other registers.
const (
	Set Op = "set" // Group and Partition name the register, Offset is its value
	Get Op = "get" // the same
)

// The events of queues. All but the last four have Group and ID.
const (
	Receive Op = "receive" // Count, Key, the place; nobody else may get the message before Begin + Span
	Accept  Op = "accept"  // Count
	Release Op = "release" // Count; Span is a delay
	Reject  Op = "reject"  // Count
	Extend  Op = "extend"  // Count; Span is the new visibility timeout
	Dead    Op = "dead"    // a dead letter; Label is the reason; no Group if it was redriven
	Purge   Op = "purge"
	Reset   Op = "reset"  // Group begins again with the first stored message
	Filter  Op = "filter" // Group: from now on it may also want Label
	Tally   Op = "tally"  // Group: Label says who counted, Count how many messages are not done
)

// The events of the rules of queues. All but Pause have Group.
const (
	Cancel Op = "cancel" // ID, the place
	Limit  Op = "limit"  // Key; Label is InFlight or Rate, Count is the limit or NoLimit
	Pause  Op = "pause"  // all groups; none is resumed until Span after End
	Turn   Op = "turn"   // repeats a Receive of one message, while no other worker was there
)

// The events that the simulation sees in the nodes of a queue. Client is the node.
const (
	Freed Op = "freed" // the place; a replica has a gap there
	Led   Op = "led"   // Partition has one working leader from Begin to End, and clients can know it
)

// Active says that the consumer of a Channel got its first message at Begin, and lasted until End.
const Active Op = "active"

// Redelivered is the Label of a Receive with that flag of AMQP.
const Redelivered = "redelivered"

// Measure is a figure of a compared work. Group is the kind of client, Label the task, Key what was
// counted.
const Measure Op = "measure"

// The tasks of a compared work, besides InFlight and Rate.
const (
	Wait   = "wait"
	Unique = "unique"
)

// Singly is the Label of a Receive by a worker that takes one message at a time.
const Singly = "singly"

// The Labels and the Count of Limit.
const (
	InFlight = "in-flight"
	Rate     = "rate"
	NoLimit  = -1
)

// The events of an inquiry at a node that is kept from the others. ID names a thing.
const (
	Create Op = "create"
	Deny   Op = "deny" // the node in Key has answered the request in Label as if the thing did not exist
)

// Reached says that a run has reached the state in Label, which some plans need to prove anything.
const Reached Op = "reached"

// Other is an event that is only checked for its outcome. Label says what it is.
const Other Op = "other"

// Outcome says whether an operation took effect.
type Outcome string

// A timeout is Unknown: the operation may take effect at any later time.
const (
	OK      Outcome = "ok"
	Failed  Outcome = "failed"
	Unknown Outcome = "unknown"
)

// Event is an operation of a client. Times count from the start of the run.
type Event struct {
	Op         Op
	Client     string
	Begin, End time.Duration // End is 0 while the client waits
	Outcome    Outcome
	Err        string

	Topic     string
	Partition int32
	Offset    int64 // -1: unknown
	Group     string
	ID        string // of a record; Changed if its value is not one that a client made
	Key       string
	Label     string
	Txn       string
	Channel   string // of AMQP
	Receipt   string // names a delivery where Count does not
	MessageID string // the MessageId of SQS, if the client notes it
	Count     int
	Span      time.Duration
	Until     time.Duration // of a Receive, in place of Span: its lock lasts at least until then
	Expiry    time.Duration // of a Receive: its lock ends then, unless it was lost at Until or later
	Priority  priority.Level
}

// Changed is the ID of a record with a wrong value.
const Changed = "changed"

// Malformed begins the Err of an answer that breaks the rules of the protocol.
const Malformed = "malformed answer"

// Operator begins the names of the clients that carry out the operations of people.
const Operator = "operator"

// Source begins the names of the clients of the cluster that a mirror copies.
const Source = "source"

// Tombstone is the Label of a record without a value.
const Tombstone = "tombstone"

// Before reports whether e was answered before other began.
func (e *Event) Before(other *Event) bool { return e.Outcome == OK && e.End < other.Begin }

func (e *Event) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%10.6f %10.6f %-12s %-8s %-7s %s", e.Begin.Seconds(), e.End.Seconds(), e.Client, e.Op, e.Outcome, e.Topic)
	if e.Topic != "" && e.Offset >= 0 {
		fmt.Fprintf(&b, "/%d@%d", e.Partition, e.Offset)
	}
	for _, f := range [][2]string{
		{"id", e.ID},
		{"group", e.Group},
		{"key", e.Key},
		{"label", e.Label},
		{"txn", e.Txn},
		{"channel", e.Channel},
		{"receipt", e.Receipt},
		{"err", e.Err},
	} {
		if f[1] != "" {
			fmt.Fprintf(&b, " %s=%s", f[0], f[1])
		}
	}
	if e.Priority != priority.Normal {
		fmt.Fprintf(&b, " priority=%v", e.Priority)
	}
	if e.Count != 0 || e.Op == Limit {
		fmt.Fprintf(&b, " count=%d", e.Count)
	}
	if e.Span != 0 {
		fmt.Fprintf(&b, " span=%v", e.Span)
	}
	if e.Until != 0 {
		fmt.Fprintf(&b, " until=%v", e.Until)
	}
	if e.Expiry > e.Until {
		fmt.Fprintf(&b, " expiry=%v", e.Expiry)
	}
	return b.String()
}

// History is a list of events. It is safe for concurrent use.
type History struct {
	began time.Time

	mu     sync.Mutex
	events []Event
}

// New returns a history that begins now.
func New() *History { return &History{began: time.Now()} }

// Branch returns an empty history with the same times.
func (h *History) Branch() *History { return &History{began: h.began} }

// Now returns the time since the start of the run.
func (h *History) Now() time.Duration { return time.Since(h.began) }

// Add appends an event, and returns its number.
func (h *History) Add(e Event) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.events = append(h.events, e)
	return len(h.events) - 1
}

// Update changes the event with a number.
func (h *History) Update(number int, change func(*Event)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	change(&h.events[number])
}

// Events returns copies of the events that match, in the order in which they were added.
func (h *History) Events(match func(*Event) bool) (events []*Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range h.events {
		if match(&h.events[i]) {
			events = append(events, new(h.events[i]))
		}
	}
	return events
}

// Of returns the events of a topic.
func (h *History) Of(topic string) []*Event {
	return h.Events(func(e *Event) bool { return e.Topic == topic })
}
