package network

import "balsa/protocol"

// A request that names thousands of partitions, groups or configs takes many times its size once it
// is decoded and answered. Such requests wait for one another. Other requests never wait for them.
const (
	// manyElements is the number of array elements from which on a request may have to wait.
	manyElements = 4096
	// elementMemory is the most that an array element takes with its part of the answer, in bytes.
	elementMemory = 1 << 10
	// decodedRatio: all such requests together may take QueuedMaxBytes/decodedRatio of memory.
	decodedRatio = 8
)

// reserveDecoded waits until there is memory to decode a request with many array elements. As with
// byteBudget, a client loses its connection if it does not read its answer while others wait. It
// also loses it if it waits here for long while other clients wait for the memory of its frame.
func (c *conn) reserveDecoded(frame *protocol.Frame) error {
	if len(frame.Bytes()) < manyElements { // an element takes at least a byte
		return nil
	}
	n := protocol.CountElements(frame.Bytes())
	if n < manyElements {
		return nil
	}
	budget := c.listener.decoded
	c.reading.decoded = &reservation{watch: watch{holder: c, whole: true}}
	// Alone, a request may be larger than the budget.
	_, err := budget.acquire(c.waiting, c.reading.decoded, min(int64(n)*elementMemory, budget.limit))
	return err
}

// release frees all memory of a request.
func (l *Listener) release(c *reservation) {
	l.budget.release(c)
	if c.decoded != nil {
		l.decoded.release(c.decoded)
	}
}
