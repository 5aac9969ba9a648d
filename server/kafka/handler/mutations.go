package handler

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/server/kafka/quota"
)

// mutations charges one request for the partitions that it creates or deletes (KIP-599). With
// strict, a client that is still in debt gets THROTTLING_QUOTA_EXCEEDED. Without it the request
// succeeds and the client pauses afterwards: versions of the API before KIP-599 do not know that
// error.
type mutations struct {
	broker  *Broker
	key     quota.Key
	rate    float64
	limited bool
	strict  bool
}

// mutations begins to charge a request. A request that only validates is free.
func (b *Broker) mutations(r *Request, strict, free bool) *mutations {
	m := &mutations{broker: b, strict: strict}
	if img := b.Metadata.Image(); !free && len(img.Quotas) > 0 {
		m.key, m.rate, m.limited = b.clientQuota(img, quota.Mutation, r)
	}
	return m
}

// admit takes n partitions from the quota. It returns false, and takes nothing, if the client must
// wait first.
func (m *mutations) admit(n int) bool {
	switch {
	case !m.limited:
		return true
	case m.strict && m.broker.limiter.Wait(m.key, m.rate) > 0:
		return false
	}
	m.broker.limiter.Use(m.key, m.rate, float64(n))
	return true
}

// refund returns n partitions to the quota because they were not changed after all.
func (m *mutations) refund(n int) {
	if m.limited {
		m.broker.limiter.Use(m.key, m.rate, -float64(n))
	}
}

// throttle returns throttle_time_ms for the answer: at least atLeast, the controller's own.
func (m *mutations) throttle(atLeast int32) int32 {
	if !m.limited {
		return atLeast
	}
	return max(atLeast, millis(min(m.broker.limiter.Wait(m.key, m.rate), time.Hour)))
}

// overQuota returns the error for topics that were not admitted.
func overQuota() (code int16, message *string) {
	text := kerr.ThrottlingQuotaExceeded.Description
	return kerr.ThrottlingQuotaExceeded.Code, &text
}
