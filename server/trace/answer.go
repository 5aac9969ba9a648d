package trace

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// rejection is OTLP's partial success: the collector answers 200, but has dropped spans.
type rejection struct {
	spans  int64
	reason string
}

func (r *rejection) Error() string {
	return fmt.Sprintf("the collector rejects %d spans: %.200q", r.spans, r.reason)
}

// rejected returns the *rejection in an ExportTraceServiceResponse, or nil. It reads the three
// fields by hand, because the package of that message needs gRPC.
func rejected(response []byte) error {
	const partialSuccess, rejectedSpans, errorMessage = 1, 1, 2
	partial, _ := protowire.ConsumeBytes(field(response, partialSuccess, protowire.BytesType))
	spans, _ := protowire.ConsumeVarint(field(partial, rejectedSpans, protowire.VarintType))
	if int64(spans) <= 0 {
		return nil
	}
	reason, _ := protowire.ConsumeString(field(partial, errorMessage, protowire.BytesType))
	return &rejection{spans: int64(spans), reason: reason}
}

// field returns a protobuf message from the value of one of its fields on; nil if there is none.
func field(message []byte, number protowire.Number, kind protowire.Type) []byte {
	for {
		n, k, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}
		if n == number && k == kind {
			_, _, tag := protowire.ConsumeTag(message)
			return message[tag:]
		}
		message = message[size:]
	}
}

const (
	// maxBackoff bounds the pause after failures in a row, and maxRetryAfter the pause that a
	// collector can ask for.
	maxBackoff    = 32 * time.Second
	maxRetryAfter = 5 * time.Minute
)

// backoff spaces the attempts while the collector is away or busy. The zero value means that it is
// neither.
type backoff struct {
	step  time.Duration // doubles with each failure
	asked time.Duration // by the last answer
}

// failed notes a failure. retryAfter is the header Retry-After of the answer: seconds or a date.
func (b *backoff) failed(retryAfter string, now time.Time) {
	b.step, b.asked = min(2*max(b.step, interval), maxBackoff), 0
	if seconds, err := strconv.ParseUint(retryAfter, 10, 32); err == nil {
		b.asked = time.Duration(seconds) * time.Second
	} else if date, err := http.ParseTime(retryAfter); err == nil {
		b.asked = date.Sub(now)
	}
}

// pause returns the time until the next attempt. It has a random part after a failure, so that the
// nodes do not all come back at once.
func (b *backoff) pause() time.Duration {
	if b.step == 0 {
		return interval
	}
	return max(b.step/2+rand.N(b.step/2), min(b.asked, maxRetryAfter))
}
