package network

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Requests with many array elements wait for one another, and other requests do not wait for them.
func TestManyElementsWait(t *testing.T) {
	b := newFakeBroker()
	b.hold = true
	l, address, _ := serve(t, b, func(c *ListenerConfig) { c.MaxRequestBytes, c.QueuedMaxBytes = 100_000, 1_000_000 })
	large := produceRequest(-1, 100)
	partitions := &large.Topics[0].Partitions
	*partitions = append(*partitions, make([]kmsg.ProduceRequestTopicPartition, manyElements)...)
	first, second, other := dial(t, address), dial(t, address), dial(t, address)
	first.send(1, large)
	until(func() bool { return b.holding() == 1 })
	second.send(1, large)
	until(func() bool { return waitingForBytes(l.decoded) == 1 })
	other.send(1, produceRequest(-1, 50_000))
	until(func() bool { return b.holding() == 2 })
	b.letGo()
	for _, c := range []*client{first, second, other} {
		c.receive()
	}
	until(func() bool { return heldBytes(l.budget) == 0 && heldBytes(l.decoded) == 0 })
}
