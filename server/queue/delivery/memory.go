package delivery

import (
	"slices"
	"sync"
)

// Memory bounds the bytes of records that the share fetches of all connections hold in memory, from
// reading to sending. A fetch that finds no room waits in a queue. It holds no memory then, so
// fetches never wait for each other in a circle. A single batch may be larger than the limit, so a
// fetch may exceed it while no other holds any memory. Memory is safe for concurrent use. A nil
// *Memory has no limit.
type Memory struct {
	limit int64

	mu    sync.Mutex
	held  int64
	queue []*Claim // oldest first
}

// NewMemory returns a Memory with a limit in bytes.
func NewMemory(bytes int64) *Memory { return &Memory{limit: bytes} }

// memoryParts is the number of fetches of the largest size that fit into the memory at a time. There
// must be room for several, because some clients receive their responses slowly.
const memoryParts = 16

// Most returns the number of bytes that one fetch should read at most, if its client asks for so
// many.
func (m *Memory) Most(asked int) int {
	if m == nil {
		return asked
	}
	return int(min(int64(asked), max(m.limit/memoryParts, 1)))
}

// Claim is the memory reservation of one share fetch. Only one goroutine may use it at a time. A
// nil *Claim has no limit.
type Claim struct {
	memory *Memory
	kept   int64 // bytes of acquired records

	// The following fields are guarded by memory.mu.
	held    int64         // kept, and bytes reserved for more
	wants   int64         // the bytes that Grow refused last; 0: none
	granted chan struct{} // non-nil while the reservation is in the queue
}

// Claim returns a Claim without memory.
func (m *Memory) Claim() *Claim {
	if m == nil {
		return nil
	}
	return &Claim{memory: m}
}

// Grow reserves n bytes beyond those kept. It returns false if there is no room, or if fetches
// without any memory are waiting for some.
func (c *Claim) Grow(n int64) bool {
	if c == nil {
		return true
	}
	m := c.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	more := c.kept + n - c.held
	switch {
	case more <= 0:
	case len(m.queue) == 0 && m.fits(c, more):
		c.held += more
		m.held += more
	default:
		if c.kept == 0 {
			c.wants = n
		}
		return false
	}
	return true
}

// fits says whether c may have so many bytes more. The caller holds m.mu.
func (m *Memory) fits(c *Claim, more int64) bool {
	return m.held+more <= m.limit || m.held == c.held && c.kept == 0
}

// Keep keeps n of the reserved bytes until Release.
func (c *Claim) Keep(n int) {
	if c != nil {
		c.kept += int64(n)
	}
}

// ReleaseUnused releases the reserved bytes that are not kept.
func (c *Claim) ReleaseUnused() {
	if c == nil {
		return
	}
	m := c.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	m.held -= c.held - c.kept
	c.held = c.kept
	m.grant()
}

// Queue puts the reservation into the queue and returns a channel that is closed when the bytes
// that Grow refused are reserved. It returns nil if Grow refused none.
func (c *Claim) Queue() <-chan struct{} {
	if c == nil {
		return nil
	}
	m := c.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	if c.wants == 0 {
		return nil
	}
	if c.granted == nil {
		c.granted = make(chan struct{})
		m.queue = append(m.queue, c)
	}
	granted := c.granted
	m.grant()
	return granted
}

// Leave removes the reservation from the queue. Bytes that were reserved meanwhile stay until
// ReleaseUnused.
func (c *Claim) Leave() {
	if c == nil {
		return
	}
	m := c.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	m.queue = slices.DeleteFunc(m.queue, func(other *Claim) bool { return other == c })
	c.granted, c.wants = nil, 0
	m.grant()
}

// Release releases all memory and leaves the queue. It may be called more than once.
func (c *Claim) Release() {
	if c == nil {
		return
	}
	c.Leave()
	c.kept = 0
	c.ReleaseUnused()
}

// grant reserves memory for the reservations in the queue, in order, as long as there is room. The
// caller holds m.mu.
func (m *Memory) grant() {
	for len(m.queue) > 0 {
		c := m.queue[0]
		if !m.fits(c, c.wants) {
			return
		}
		m.queue = m.queue[1:]
		m.held += c.wants
		c.held += c.wants
		c.wants = 0
		close(c.granted)
		c.granted = nil
	}
}
