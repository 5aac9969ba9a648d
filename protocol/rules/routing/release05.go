package routing

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/rules/queueing"
)

// SenderTTL returns the MessageTTL of a topic while the level of queue.version allows a leader of
// release 0.5, which expects it from the sender. Afterwards it is negative.
func (t Topology) SenderTTL(topic string, level int16) int64 {
	if level >= queueing.SourcesLevel {
		return -1
	}
	return t.MessageTTL(topic)
}

// WithTTL returns a record whose time to live is at most the result of SenderTTL. It does not change r.
func WithTTL(r *kgo.Record, ms int64) *kgo.Record {
	if ms < 0 {
		return r
	}
	next := *r
	next.Headers = slices.DeleteFunc(slices.Clone(r.Headers), func(h kgo.RecordHeader) bool {
		if h.Key != queueing.TTLHeader {
			return false
		}
		own, valid := queueing.TTLMillis(h.Value)
		if valid {
			ms = min(ms, own)
		}
		return valid
	})
	value := strconv.AppendInt(nil, ms, 10)
	next.Headers = append(next.Headers, kgo.RecordHeader{Key: queueing.TTLHeader, Value: value})
	return &next
}
