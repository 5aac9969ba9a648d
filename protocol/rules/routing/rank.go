package routing

import "math"

// A stored Consumer.Rank has the consumer's priority in its upper half, the highest first, and the order of
// arrival in its lower half.
const (
	arrivalBits = 32
	arrivalMask = 1<<arrivalBits - 1
)

// AskRank returns the Consumer.Rank with which a new consumer names its x-priority.
func AskRank(priority int64) uint64 {
	return uint64(uint32(min(max(priority, math.MinInt32), math.MaxInt32)))
}

// rankAt returns the rank that is stored for a new consumer. As in RabbitMQ, only a quorum queue looks at
// its priority.
func (c *Consumer) rankAt(q *Queue, arrival uint64) uint64 {
	if !q.SingleActive() || !q.Quorum() {
		return arrival
	}
	return uint64(math.MaxInt32-int64(int32(c.Rank)))<<arrivalBits | arrival
}
