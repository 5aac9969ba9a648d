// Package flow counts the messages that pass through a partition, and measures how long nobody has
// used it. It has no timers and no goroutines, so an idle partition costs no work. Nothing is stored.
// See docs/internals/adr/0047-queue-state.md.
package flow

import (
	"time"

	"balsa/protocol/rules/routing"
)

// window is the number of complete seconds that a rate covers.
const window = int64(routing.RatePeriod / time.Second)

// Meter counts messages, in total and in each of the last seconds. It is not safe for concurrent use.
type Meter struct {
	total   int64
	latest  int64 // the last second with a message, since 1970
	seconds [window + 1]int32
}

func (m *Meter) slot(second int64) *int32 { return &m.seconds[uint64(second)%uint64(len(m.seconds))] }

// Add counts n messages.
func (m *Meter) Add(now time.Time, n int64) {
	second := now.Unix()
	if second < m.latest || second > m.latest+window {
		clear(m.seconds[:])
	} else {
		for s := m.latest + 1; s <= second; s++ {
			*m.slot(s) = 0
		}
	}
	m.latest = second
	m.total += n
	*m.slot(second) += int32(n)
}

// Read returns the total, and the messages of the last complete seconds.
func (m *Meter) Read(now time.Time) routing.Count {
	c, second := routing.Count{Total: m.total}, now.Unix()
	for s := max(second, m.latest) - window; s < second && s <= m.latest; s++ {
		c.Recent += int64(*m.slot(s))
	}
	return c
}
