package check

import (
	"slices"
	"strings"
	"time"

	"balsa/test/internal/history"
)

// alarming are parts of the errors that no fault may cause, because they tell a client that data
// is lost or damaged, or that its queue is gone.
var alarming = []string{
	"OUT_OF_ORDER_SEQUENCE_NUMBER", "CORRUPT_MESSAGE", "UNKNOWN_SERVER_ERROR", "lost records", "crc", history.Malformed,
	"keeps no messages", "QueueDoesNotExist", "NonExistentQueue", "NOT_FOUND - no",
}

// Errors checks the errors that clients got. In a calm run, only expected ones are allowed.
func Errors(events []*history.Event, calm bool, r *Report) {
	for _, e := range events {
		if e.Err != "" && (calm && !expected(e, events) || slices.ContainsFunc(alarming, func(part string) bool { return strings.Contains(e.Err, part) })) {
			r.Add(ClientError, e, "%s of %s: %s", e.Op, e.Client, e.Err)
		}
	}
}

// expected reports whether the operations of people can cause an error.
func expected(e *history.Event, events []*history.Event) bool {
	has := func(part string) bool { return strings.Contains(e.Err, part) }
	return strings.HasPrefix(e.Client, history.Operator) || // two operators may cross
		has("MESSAGE_TOO_LARGE") ||
		has("ServiceUnavailable") || // every SDK of SQS repeats the call
		(has("INVALID_RECORD_STATE") || has("receipt handle has expired") || has("MessageNotInflight")) && isLate(e, events)
}

// isLate reports whether hand-overs have delayed a decision for so long that its lock may have ended.
func isLate(decision *history.Event, events []*history.Event) bool {
	return slices.ContainsFunc(of(events, history.Receive), func(e *history.Event) bool {
		return e.Client == decision.Client && e.ID == decision.ID && e.Count == decision.Count && decision.End-e.End > time.Second
	})
}
