package check

import (
	"slices"
	"time"

	"balsa/test/internal/history"
)

// Replay checks a queue that keeps all its messages, and whose group is reset to the start. A Tally
// says that the group had no message left.
//
// The answer to an Accept proves nothing: it succeeds if the message is done already, and in SQS
// always. So its effect shows only at a Tally.
type Replay struct {
	// Snapshots says that leaders may have read their state from a snapshot. An old receipt may then
	// accept a message that a worker has got again and released (ADR 12).
	Snapshots bool
	// LostAnswers says that a message may have been delivered although no worker has seen it.
	LostAnswers bool
}

// Check checks the events of the queue.
func (q Replay) Check(events []*history.Event, r *Report) {
	locate(events, func([]*history.Event, time.Duration) bool { return false }, r)
	valid := validReceipts(events)
	for _, e := range of(events, history.Release, history.Reject, history.Extend) {
		if e.Outcome == history.OK && !valid(e.Receipt, e) {
			r.Add(OldReceipt, e, "%s of %s succeeded with the receipt %s, which is from before a reset", e.Op, e.ID, e.Receipt)
		}
	}
	for _, tally := range of(events, history.Tally) {
		for _, send := range q.Unaccepted(events, tally) {
			r.Add(Lost, send, "%s is done, but no worker has received and accepted it since the last reset", send.ID)
		}
	}
}

// Unaccepted returns the sends of the messages that a group must still have at an event.
func (q Replay) Unaccepted(events []*history.Event, at *history.Event) []*history.Event {
	valid, accepts := validReceipts(events), groupBy(of(events, history.Accept), byID)
	deliveries, resets := groupBy(of(events, history.Receive), byID), of(events, history.Reset)
	return slices.DeleteFunc(of(events, history.Send), func(send *history.Event) bool {
		anyReceipt := q.Snapshots && slices.ContainsFunc(deliveries[send.ID], func(e *history.Event) bool { return valid(e.Receipt, at) })
		return !send.Before(at) || slices.ContainsFunc(accepts[send.ID], func(e *history.Event) bool {
			return mayHaveHappened(e, at.End) && (anyReceipt || valid(e.Receipt, at) || q.LostAnswers && followsAll(e, resets, at))
		})
	})
}

// followsAll reports whether e began after all resets that came before at.
func followsAll(e *history.Event, resets []*history.Event, at *history.Event) bool {
	return !slices.ContainsFunc(resets, func(reset *history.Event) bool { return reset.Before(at) && !reset.Before(e) })
}

// validReceipts returns a function that is false if a reset lies between a receipt and an event.
func validReceipts(events []*history.Event) func(receipt string, at *history.Event) bool {
	resets := of(events, history.Reset)
	deliveries := groupBy(of(events, history.Receive), func(e *history.Event) string { return e.Receipt })
	return func(receipt string, at *history.Event) bool {
		return !slices.ContainsFunc(resets, func(reset *history.Event) bool { return deliveries[receipt][0].Before(reset) && reset.Before(at) })
	}
}
