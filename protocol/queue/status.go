package queue

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/rules/queueing"
)

// MessageState is the state of a message that is not done for a group.
type MessageState string

// The states of messages.
const (
	Waiting  = MessageState(queueing.Waiting)  // it is due
	InFlight = MessageState(queueing.InFlight) // a worker has received it
	Delayed  = MessageState(queueing.Delayed)  // it was sent or released with a delay
	// UnknownState means that the broker does not tell the state. The message may also be done.
	UnknownState = MessageState(queueing.UnknownState)
)

// ParseMessageState reads "waiting", "in-flight" or "delayed".
func ParseMessageState(text string) (MessageState, error) {
	switch s := MessageState(strings.NewReplacer(" ", "-", "_", "-").Replace(strings.ToLower(text))); s {
	case Waiting, InFlight, Delayed:
		return s, nil
	default:
		return "", fmt.Errorf("%.40q is no state of a message: want waiting, in-flight or delayed", text)
	}
}

// Status describes a message that is not done for a group.
type Status struct {
	State MessageState
	// Due is when the message can be delivered: the end of its delay, or of its visibility timeout.
	// It is zero for a message that waits.
	Due        time.Time
	Deliveries int // so far; -1: unknown
	Priority   Priority
	Holder     string // the worker that has it in flight, for people
	// LastError is the last Failure.Reason. It is lost when the partition gets another leader.
	LastError string
}

func statusOf(r *kgo.Record, run *queueing.StateRun) Status {
	s := Status{
		State: MessageState(run.State), Deliveries: run.Deliveries, Priority: PriorityOf(r),
		Holder: run.Holder, LastError: run.Error,
	}
	if run.Until > 0 {
		s.Due = time.UnixMilli(run.Until)
	}
	if s.State == UnknownState {
		s.Deliveries = -1
	}
	return s
}
