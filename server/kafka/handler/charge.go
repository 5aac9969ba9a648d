package handler

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/kafka/quota"
	"balsa/server/metadata"
)

// Client quotas work as in Kafka since KIP-219. A request that exceeds its client's quota is still
// answered at once. The answer says how long the client must pause (throttle_time_ms), and the
// broker does not read from the connection until then. Each broker measures produced bytes, fetched
// bytes and request time for itself. Changes of topics are charged by the broker that the client
// sends them to.

// charge charges an answered request to its client's quotas. If the client must pause, the reply
// says so.
func (b *Broker) charge(r *Request, reply *Reply) {
	img := b.Metadata.Image()
	if len(img.Quotas) == 0 || r.charged {
		return
	}
	wait := b.useRequestTime(img, r)
	if r.Header.Key == int16(kmsg.Produce) {
		wait = max(wait, b.useQuota(img, quota.Produce, r, float64(r.Size)))
	}
	if m, ok := reply.Message.(kmsg.ThrottleResponse); ok {
		if before, _ := m.Throttle(); before > 0 { // set by mutations
			wait = max(wait, time.Duration(before)*time.Millisecond)
		}
	}
	reply.Throttle = wait
	if m, ok := reply.Message.(kmsg.SetThrottleResponse); ok && wait > 0 {
		m.SetThrottle(millis(wait))
	}
}

// quotaName returns Kafka's name for a kind of quota.
func quotaName(k quota.Kind) string {
	switch k {
	case quota.Produce:
		return metadata.QuotaProduceRate
	case quota.Fetch:
		return metadata.QuotaFetchRate
	case quota.Request:
		return metadata.QuotaRequestTime
	case quota.Mutation:
		return metadata.QuotaMutationRate
	}
	return metadata.QuotaConnectionRate
}

// clientQuota returns the quota that applies to a client; ok is false if it has none. The rate of
// quota.Request is in nanoseconds per second: request_percentage is a percentage of one processor.
func (b *Broker) clientQuota(img *metadata.Image, kind quota.Kind, r *Request) (key quota.Key, rate float64, ok bool) {
	if r.Caller.IsRegistry() { // it works for all users, so a default quota would let one stop the others
		return key, 0, false
	}
	s, ok := img.ClientQuota(quotaName(kind), r.Caller.Principal.Name, r.Client.ID)
	if kind == quota.Request {
		s.Limit *= float64(time.Second) / 100
	}
	return quota.Key{Kind: kind, User: s.User, ClientID: s.ClientID}, s.Limit, ok
}

// useQuota charges n to a client's quota and returns how long the client must pause.
func (b *Broker) useQuota(img *metadata.Image, kind quota.Kind, r *Request, n float64) time.Duration {
	if len(img.Quotas) == 0 {
		return 0
	}
	key, rate, ok := b.clientQuota(img, kind, r)
	if !ok {
		return 0
	}
	return b.limiter.Use(key, rate, n)
}

// maxTimeThrottle bounds a client's pause for exceeding its quota of request time. Kafka bounds it
// by the window over which it measures that time.
const maxTimeThrottle = time.Second

// useRequestTime charges the time for which r kept this broker busy to its client's quota.
func (b *Broker) useRequestTime(img *metadata.Image, r *Request) time.Duration {
	r.work.pause()
	return min(b.useQuota(img, quota.Request, r, float64(r.work.total)), maxTimeThrottle)
}

// millis rounds up, so that a client that pauses for this long has paid its debt.
func millis(d time.Duration) int32 {
	return int32((d + time.Millisecond - 1) / time.Millisecond)
}

// stopwatch measures how long a request keeps the broker busy, for the request quota (KIP-124).
// Waiting for records or for other brokers does not count. A stopwatch belongs to one goroutine at
// a time.
type stopwatch struct {
	since time.Time // zero while paused
	total time.Duration
}

func (s *stopwatch) resume() { s.since = time.Now() }

func (s *stopwatch) pause() {
	if !s.since.IsZero() {
		s.total += time.Since(s.since)
		s.since = time.Time{}
	}
}

// workKey is the context key of a request's stopwatch.
type workKey struct{}

// timed returns a context that carries s; see workOf.
func timed(ctx context.Context, s *stopwatch) context.Context {
	return context.WithValue(ctx, workKey{}, s)
}

// workOf returns the stopwatch that a context carries; nil if it carries none.
func workOf(ctx context.Context) *stopwatch {
	s, _ := ctx.Value(workKey{}).(*stopwatch)
	return s
}

// idle pauses the stopwatch while a handler waits. The handler calls busy when the wait is over. A
// stopwatch that was already paused stays paused. s may be nil.
func (s *stopwatch) idle() (busy func()) {
	if s == nil || s.since.IsZero() {
		return func() {}
	}
	s.pause()
	return s.resume
}

// Connect counts a new connection from an address against the address's quota. It returns how long
// the connection must wait until it may be served; 0 if the quota is not exceeded.
func (d *Dispatcher) Connect(ip string) time.Duration {
	img := d.broker.Metadata.Image()
	if len(img.Quotas) == 0 {
		return 0
	}
	rate, ok := img.ConnectionQuota(ip)
	if !ok {
		return 0
	}
	key := quota.Key{Kind: quota.Connections, ClientID: ip}
	if wait := d.broker.limiter.Wait(key, rate); wait > 0 {
		return wait // as in Kafka, a refused connection does not count
	}
	d.broker.limiter.Use(key, rate, 1)
	return 0
}
