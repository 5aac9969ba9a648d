package routing

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/rules/queueing"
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

// For05 returns an entry without the parts that release 0.5 cannot read, or nil.
func For05(entry Entry) Entry {
	n := nameOf(entry)
	entry = withName(entry, Name{VHost: n.VHost, Name: n.Name})
	switch e := entry.(type) {
	case *QuorumDefault:
		return nil
	case *Queue:
		if len(e.Altered) > 0 || e.Spared {
			return edited(e, func(q *Queue) { q.Altered, q.Spared = nil, false })
		}
	}
	return entry
}

// HasImportedTTL says whether the retention.ms in a topic's configs comes from the queue's policy.
// Release 0.4 has stored an imported time to live so, and has set retention.bytes with it.
func (q *Queue) HasImportedTTL(configs map[string]string) bool {
	_, declared := q.Arguments.Get(ArgMessageTTL)
	_, altered := q.Alteration(ttlSetting)
	given, governed := configValue(ttlSetting, q.Policy)
	return governed && !declared && !altered && configs["retention.bytes"] == queueing.Unlimited &&
		!Lower(ttlSetting.ValueIn(configs), given)
}
