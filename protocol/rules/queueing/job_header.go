package queueing

import (
	"bytes"
	"math"
	"strconv"
	"time"
)

// This file reads and checks the headers by which a producer asks a queue for a delay or a
// priority. Brokers, the SQS port, schedules and commands all use it, so they agree on each value.

// The headers that a queue follows, besides priority.Header.
const (
	// HeaderPrefix begins their names.
	HeaderPrefix = "balsa"
	// DelayHeader is the time from the broker's receipt of a message to its delivery, in ms.
	DelayHeader = "balsa.delay.ms"
	// DeliverAtHeader is the time of the delivery: in ms since 1970, or as in RFC 3339.
	DeliverAtHeader = "balsa.deliver.at"
	// TTLHeader is how long a message may wait once it is available, in ms.
	TTLHeader = "balsa.ttl.ms"
	// IDHeader is the id by which a queue deduplicates messages.
	IDHeader = "balsa.deduplication.id"
)

// ConfigMaxPriority is the topic config that gives a queue strict priorities from 0 to its value.
const ConfigMaxPriority = "queue.max.priority"

// MaxDelay is the longest delay: ten years, and some days for clocks that differ.
const MaxDelay = 10 * 366 * 24 * time.Hour

// maxHeaderValue is the length of the longest value of a delay or a priority, in bytes.
const maxHeaderValue = 64

// HeaderMillis returns the number in the value of a DelayHeader or a DeliverAtHeader. It accepts
// spaces around it, a fraction and an exponent, as programs print floating-point numbers. It does
// not judge the number: stored messages were not all checked.
func HeaderMillis(name string, value []byte) (ms int64, ok bool) {
	if len(value) > maxHeaderValue {
		return 0, false
	}
	value = bytes.TrimSpace(value)
	if ms, err := strconv.ParseInt(string(value), 10, 64); err == nil {
		return ms, true
	}
	if len(bytes.Trim(value, "0123456789.eE+-")) == 0 { // ParseFloat alone would take Inf and 0x1p4
		const most = 1 << 62
		f, err := strconv.ParseFloat(string(value), 64)
		return int64(max(-most, min(math.Ceil(f), most))), err == nil
	}
	if name != DeliverAtHeader {
		return 0, false
	}
	t, err := time.Parse(time.RFC3339, string(bytes.Replace(value, []byte(" "), []byte("T"), 1)))
	return t.UnixMilli(), err == nil
}

// TTLMillis returns the number in the value of a TTLHeader. ok is false if it is invalid.
func TTLMillis(value []byte) (ms int64, ok bool) {
	ms, ok = HeaderMillis(TTLHeader, value)
	return ms, ok && 0 <= ms && ms <= MaxDelay.Milliseconds()
}
