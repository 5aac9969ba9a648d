package partition

import (
	"testing"
	"time"

	"balsa/log"
)

func TestEvictionSparesWhatMayBeRead(t *testing.T) {
	var e eviction
	now := time.Now()
	for i, step := range []struct {
		what                string
		needed, read, evict bool
		after               time.Duration
	}{
		{what: "the first step"},
		{what: "the first whole step"},
		{what: "a follower", evict: true},
		{what: "a leader", needed: true},
		{what: "the records that it wrote as leader"},
		{what: "a follower again", evict: true},
		{what: "a consumer reads", read: true},
		{what: "it pauses", after: cachedAfterRead / 2},
		{what: "it has left", after: cachedAfterRead},
		{what: "nobody reads", evict: true},
	} {
		now = now.Add(step.after)
		e.read.Store(step.read)
		last := log.Index(10 * (i + 1))
		var first, end log.Index
		e.step(last, step.needed, now, func(from, to log.Index) log.Index {
			first, end = from, to
			return to
		})
		if evict := first < end; evict != step.evict || evict && (first != last-19 || end != last-9) {
			t.Errorf("%s: evict is %t, for entries %d to %d of %d", step.what, evict, first, end, last)
		}
	}
}
