// Package check compares the history of a run with balsa's promises. The checks are pure functions
// of the events of one topic.
//
// A check reports only what the history proves. An operation without an answer may have taken
// effect at any time after it began, or never.
package check

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"balsa/test/internal/history"
)

// Kind is a way to break a promise.
type Kind string

// The violations that a history can show.
const (
	Lost            Kind = "lost"
	Doubled         Kind = "doubled"
	Reordered       Kind = "reordered"
	Changed         Kind = "changed"
	Refused         Kind = "stored although refused"
	Gap             Kind = "gap in the offsets"
	Skipped         Kind = "skipped by a reader"
	WentBack        Kind = "went back"
	AbortedRead     Kind = "aborted record read"
	Torn            Kind = "torn transaction"
	Returned        Kind = "removed record returned"
	NotLinearizable Kind = "not linearizable"
	TwoHolders      Kind = "two holders"
	AfterAccept     Kind = "delivered after its acknowledgement"
	OldReceipt      Kind = "acknowledged by an old receipt"
	Early           Kind = "delivered early"
	Unwanted        Kind = "delivered against the filter"
	WrongDeath      Kind = "dead letter without a reason"
	Miscounted      Kind = "miscounted"
	OverLimit       Kind = "too many of a key in flight"
	OverLength      Kind = "queue exceeds its length"
	TwoActive       Kind = "two active consumers"
	OverRate        Kind = "rate of a key exceeded"
	Unfair          Kind = "unfair turn"
	Overtaken       Kind = "less urgent message first"
	Starved         Kind = "starved"
	AfterCancel     Kind = "not cancelled"
	WhilePaused     Kind = "delivered during a pause"
	FreedEarly      Kind = "freed while it was needed"
	Unlike          Kind = "unlike one partition"
	Denied          Kind = "denied although it exists"
	Opened          Kind = "served against an ACL"
	ClientError     Kind = "error of a client"
)

// The violations that only the cluster can show.
const (
	Stuck      Kind = "does not heal"
	NotDurable Kind = "acknowledged before it was durable"
	Diverged   Kind = "replicas differ"
	FalseSync  Kind = "wrongly in sync"
	Elected    Kind = "election without a reason"
	Leak       Kind = "left behind"
	NotFreed   Kind = "space is not freed"
	Unarchived Kind = "missing from the archive"
	Recopied   Kind = "archived records copied"
	NoRestore  Kind = "restore fails"
	Unvouched  Kind = "backup is not as reported"
	NoFence    Kind = "copy is not fenced"
	FalseCopy  Kind = "original is called a copy"
	Mixed      Kind = "histories are mixed"
	Crash      Kind = "crash"
)

// Violation is a broken promise.
type Violation struct {
	Kind Kind
	Text string
	// Where the history is worth reading. Topic and ID may be empty.
	At        time.Duration
	Topic, ID string
}

// Report is a list of violations. It is not safe for concurrent use.
type Report []Violation

// maxViolations is enough to see a pattern.
const maxViolations = 20

// Add adds a violation that an event shows.
func (r *Report) Add(kind Kind, e *history.Event, format string, args ...any) {
	if len(*r) < maxViolations {
		*r = append(*r, Violation{kind, fmt.Sprintf(format, args...), max(e.Begin, e.End), e.Topic, e.ID})
	}
}

// Count returns the number of violations of a kind. A report keeps only the first maxViolations.
func (r *Report) Count(kind Kind) (n int) {
	for _, v := range *r {
		if v.Kind == kind {
			n++
		}
	}
	return n
}

// Err describes each violation, with the events of its record. It returns nil if there is none.
func (r *Report) Err(events []*history.Event) error {
	var errs []error
	for _, v := range *r {
		lines := []string{v.Text}
		for _, e := range events {
			if e.ID == v.ID && e.ID != history.Changed {
				lines = append(lines, e.String())
			}
		}
		errs = append(errs, fmt.Errorf("%s: %s", v.Kind, strings.Join(lines, "\n")))
	}
	return errors.Join(errs...)
}

// of returns the events of some kinds.
func of(events []*history.Event, ops ...history.Op) (found []*history.Event) {
	for _, e := range events {
		for _, op := range ops {
			if e.Op == op {
				found = append(found, e)
			}
		}
	}
	return found
}

// groupBy keeps the order of the events.
func groupBy[K comparable](events []*history.Event, key func(*history.Event) K) map[K][]*history.Event {
	groups := map[K][]*history.Event{}
	for _, e := range events {
		groups[key(e)] = append(groups[key(e)], e)
	}
	return groups
}

func byID(e *history.Event) string { return e.ID }

func byGroup(e *history.Event) string { return e.Group }

// mayHaveHappened reports whether an operation can have taken effect until a time.
func mayHaveHappened(e *history.Event, until time.Duration) bool {
	return e.Outcome != history.Failed && e.Begin <= until
}
