package routing

import (
	"math"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/rules/queueing"
)

// The argument x-message-ttl never changes, so it is the topic's retention.ms. A policy may change while
// messages wait. So each message gets the policy's time to live as its own when it enters the queue, as
// in RabbitMQ.

// PolicyTTL returns the time to live, in ms, of a message that enters the queue now. It is negative if
// no policy sets one below the queue's argument. q may be nil.
func (q *Queue) PolicyTTL() int64 {
	if q == nil {
		return -1
	}
	ms, ok := q.Policy.Int(ArgMessageTTL)
	if own, declared := q.Arguments.Int(ArgMessageTTL); !ok || declared && own <= ms {
		return -1
	}
	return ms
}

// WithTTL returns a record whose time to live is at most the result of PolicyTTL. It does not change r.
func WithTTL(r *kgo.Record, ms int64) *kgo.Record {
	if ms < 0 {
		return r
	}
	next := *r
	next.Headers = make([]kgo.RecordHeader, 0, len(r.Headers)+1)
	for _, h := range r.Headers {
		if h.Key == queueing.TTLHeader {
			if own, valid := queueing.TTLMillis(h.Value); valid {
				ms = min(ms, own)
				continue
			}
		}
		next.Headers = append(next.Headers, h)
	}
	value := strconv.AppendInt(nil, ms, 10)
	next.Headers = append(next.Headers, kgo.RecordHeader{Key: queueing.TTLHeader, Value: value})
	return &next
}

// OutgrownConfigs returns the configs of the queue's topic that must be reset when its policy changes.
// Release 0.4 has stored a policy's time to live as retention.ms. The messages from then have none of
// their own, so that config stays until it would cut short the time of new messages.
func (q *Queue) OutgrownConfigs(before *Queue, configs map[string]string) []string {
	stored, err := strconv.ParseInt(configs["retention.ms"], 10, 64)
	next, limited := q.limit(ArgMessageTTL)
	if !limited {
		next = math.MaxInt64
	}
	if old := before.PolicyTTL(); err != nil || old < 0 || stored < old || next <= stored {
		return nil
	}
	return []string{"cleanup.policy", "retention.ms", "retention.bytes"}
}
