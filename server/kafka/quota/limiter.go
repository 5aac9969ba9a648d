// Package quota measures how much clients use a broker and computes how long they must pause when
// they exceed their quota (KIP-13, KIP-124, KIP-599, KIP-612). It does not know the quotas
// themselves: the caller passes the rate with each call.
package quota

import (
	"math"
	"sync"
	"time"
)

// Kind is the resource that a quota limits.
type Kind uint8

// The kinds of quota, with the units of their rates.
const (
	Produce     Kind = iota // bytes of produce requests per second
	Fetch                   // bytes of fetched records per second
	Request                 // nanoseconds of work per second
	Mutation                // created and deleted partitions per second
	Connections             // new connections per second
)

// window bounds the unused quota that a client can save up: it may use this many seconds of its
// rate at once. Kafka's window has 11 samples (quota.window.num) of one second each
// (quota.window.size.seconds), of which 10 are complete.
const window = 10 * time.Second

// longest bounds the waits that a Limiter returns: throttle_time_ms has 32 bits.
const longest = math.MaxInt32 * time.Millisecond

// Key identifies a quota in use. Clients with the same Key use it together.
type Key struct {
	Kind           Kind
	User, ClientID string
}

// Limiter keeps a token bucket for each Key in recent use. A bucket may be overdrawn: a request is
// never refused for its size, and the client pauses afterwards until the debt is paid. Safe for
// concurrent use.
type Limiter struct {
	now func() time.Time

	mu      sync.Mutex
	buckets map[Key]*bucket
	sweepAt int // number of buckets from which on full ones are deleted
}

// minSweep is the number of buckets up to which none are deleted.
const minSweep = 128

// NewLimiter returns a Limiter. now must return a monotonic time.
func NewLimiter(now func() time.Time) *Limiter {
	return &Limiter{now: now, buckets: make(map[Key]*bucket), sweepAt: minSweep}
}

// Use takes n tokens from the bucket of k, which is refilled at rate per second. It returns how
// long k must wait until its debt is paid. With a rate of 0 or less nothing is allowed, and the
// wait is the longest possible.
func (l *Limiter) Use(k Key, rate, n float64) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := l.bucket(k, rate)
	b.tokens -= n
	return b.wait()
}

// Wait returns how long k must wait until its debt is paid.
func (l *Limiter) Wait(k Key, rate float64) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bucket(k, rate).wait()
}

// Burst returns how much a client that has saved up all it can may use at once.
func Burst(rate float64) float64 { return rate * window.Seconds() }

// bucket returns the bucket of k, refilled up to now. The caller holds l.mu.
func (l *Limiter) bucket(k Key, rate float64) *bucket {
	now := l.now()
	b := l.buckets[k]
	if b == nil {
		if len(l.buckets) >= l.sweepAt {
			l.sweep(now)
		}
		b = &bucket{rate: rate, tokens: Burst(rate), at: now}
		l.buckets[k] = b
	}
	b.fill(now)
	if b.rate != rate {
		// Tokens that were used at the old rate stay used at the new one.
		b.tokens += Burst(rate) - Burst(b.rate)
		b.rate = rate
	}
	return b
}

// sweep deletes the full buckets: a new one is full, too. The caller holds l.mu.
func (l *Limiter) sweep(now time.Time) {
	for k, b := range l.buckets {
		if b.fill(now); b.tokens >= Burst(b.rate) {
			delete(l.buckets, k)
		}
	}
	l.sweepAt = max(minSweep, 2*len(l.buckets))
}

// bucket is a token bucket. tokens is negative while it is overdrawn.
type bucket struct {
	rate, tokens float64
	at           time.Time // of the last refill
}

func (b *bucket) fill(now time.Time) {
	b.tokens = min(b.tokens+b.rate*now.Sub(b.at).Seconds(), Burst(b.rate))
	b.at = now
}

func (b *bucket) wait() time.Duration {
	if b.tokens >= 0 {
		return 0
	}
	seconds := -b.tokens / b.rate
	if !(seconds < longest.Seconds()) { // also true if rate is 0 and seconds is infinite or NaN
		return longest
	}
	return time.Duration(seconds * float64(time.Second))
}
