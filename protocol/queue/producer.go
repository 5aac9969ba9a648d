package queue

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
	"balsa/protocol/kafkaerr"
)

// producer numbers the batches of Send. So a broker recognises a batch that comes again because its
// answer was lost, and stores it only once. A producer is used by one round at a time.
type producer struct {
	id     int64
	epoch  int16
	last   time.Time // when it was last used
	failed bool      // a batch has no answer, so the next number of its partition is not known

	mu   sync.Mutex
	next map[target]int32 // numbers of the next records
}

// target is a partition of a queue.
type target struct {
	topic     string
	partition int32
}

// producerLife is how long an idle producer is kept. Brokers forget one after a day.
const producerLife = time.Hour

// maxTargets bounds the partitions that a producer remembers. Their queues may be long gone.
const maxTargets = 10_000

// producer returns an idle producer, or a new one. It returns nil if the brokers refuse that: a
// client that may write to no topic gets no producer, and learns from the answer to its messages why.
func (q *Queues) producer(ctx context.Context) (*producer, error) {
	q.mu.Lock()
	for len(q.producers) > 0 {
		p := q.producers[len(q.producers)-1]
		q.producers = q.producers[:len(q.producers)-1]
		if time.Since(p.last) < producerLife {
			q.mu.Unlock()
			return p, nil
		}
	}
	q.mu.Unlock()
	req := kmsg.NewPtrInitProducerIDRequest()
	req.ProducerID, req.ProducerEpoch = -1, -1
	resp, err := request[*kmsg.InitProducerIDResponse](ctx, q.client, req)
	if err == nil {
		err = kafkaerr.FromCode(resp.ErrorCode, nil)
	}
	switch {
	case err == nil:
		return &producer{id: resp.ProducerID, epoch: resp.ProducerEpoch, next: map[target]int32{}}, nil
	case Temporary(err):
		return nil, err
	}
	return nil, nil
}

// release keeps a producer for the next round.
func (q *Queues) release(p *producer) {
	if p == nil || p.failed || len(p.next) > maxTargets {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	p.last = time.Now()
	q.producers = append(q.producers, p)
}

// number returns what identifies the next n records of a partition. p may be nil.
func (p *producer) number(to target, n int) *batch.Producer {
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	first := p.next[to]
	p.next[to] = int32((int64(first) + int64(n)) & (1<<31 - 1)) // after the largest number comes 0
	return &batch.Producer{ID: p.id, Epoch: p.epoch, Sequence: first}
}

// refused takes the numbers of a batch back that was not stored. If that is not certain, p cannot be
// used for the partition any more.
func (p *producer) refused(to target, numbers *batch.Producer, certain bool) {
	if p == nil || numbers == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next[to] = numbers.Sequence
	p.failed = p.failed || !certain
}
