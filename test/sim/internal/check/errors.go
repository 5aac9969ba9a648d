package check

import (
	"slices"
	"strings"
	"time"

	"balsa/test/sim/internal/history"
)

// alarming are parts of the errors that no fault may cause, because they tell a client that data
// is lost or damaged.
var alarming = []string{"OUT_OF_ORDER_SEQUENCE_NUMBER", "CORRUPT_MESSAGE", "UNKNOWN_SERVER_ERROR", "lost records", "crc", history.Malformed}

// Errors checks the errors that clients got. In a calm run their programs must get none, but an
// operator may. So may a message that is too large, a call of SQS that every SDK repeats, and an
// acknowledgement whose lock has ended during hand-overs.
func Errors(events []*history.Event, calm bool, r *Report) {
	for _, e := range events {
		if e.Err != "" && (calm && !expected(e) || slices.ContainsFunc(alarming, func(part string) bool { return strings.Contains(e.Err, part) })) {
			r.Add(ClientError, e, "%s of %s: %s", e.Op, e.Client, e.Err)
		}
	}
}

func expected(e *history.Event) bool {
	return strings.HasPrefix(e.Client, history.Operator) || strings.Contains(e.Err, "MESSAGE_TOO_LARGE") ||
		strings.Contains(e.Err, "ServiceUnavailable") || strings.Contains(e.Err, "INVALID_RECORD_STATE") && e.End-e.Begin > time.Second
}
