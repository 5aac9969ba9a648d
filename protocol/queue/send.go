package queue

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/log/batch"
)

// Send sends messages to a queue, and returns when they are on the disks of a majority of the
// replicas. It sets their partitions, offsets and timestamps. It returns one result for each
// message, in the order of the messages. Send does not create the queue. IsDuplicate says
// whether a queue that deduplicates has dropped a message. A full queue takes the messages that fit.
//
// Concurrent calls share requests. While messages are on their way to a queue, the messages of
// later calls gather. Then they leave together. A call that is alone waits for nobody.
//
// Send retries until Patience ends, and no retry stores a message twice. After an error that is
// Temporary, a message may have been stored. If ctx ends, it may still be stored later: do not
// change the bytes of its key, value and headers.
func (q *Queues) Send(ctx context.Context, queue string, records ...*kgo.Record) kgo.ProduceResults {
	return q.sendTo(ctx, queue, nil, records)
}

// SendBlocking is Send for a caller that waits while a disk is full or failing. A second call of Send
// could store the messages twice.
//
// After a few seconds it calls blocked before each retry, one call at a time, and gives up when that
// returns false. Concurrent calls of SendBlocking share no requests.
func (q *Queues) SendBlocking(
	ctx context.Context, queue string, blocked func() (wait bool), records ...*kgo.Record,
) kgo.ProduceResults {
	return (&sendRound{Queues: q, queue: queue, blocked: blocked}).sendAlone(ctx, records)
}

// sendAlone runs the round for one call.
func (r *sendRound) sendAlone(ctx context.Context, records []*kgo.Record) kgo.ProduceResults {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := newSendCall(r.queue, records)
	r.run(ctx, c)
	return c.results(records)
}

// sendTo is Send to one partition, or to those of the messages' keys if partition is nil.
func (q *Queues) sendTo(ctx context.Context, queue string, partition *int32, records []*kgo.Record) kgo.ProduceResults {
	if len(records) == 0 {
		return kgo.ProduceResults{}
	}
	c := newSendCall(queue, records)
	c.partition = partition
	if err := q.sends.do(ctx, queue, c, q.sendTogether); err != nil {
		results := make(kgo.ProduceResults, len(records))
		for i, record := range records {
			results[i] = kgo.ProduceResult{Record: record, Err: err}
			setDuplicate(record, false)
		}
		return results
	}
	return c.results(records)
}

// results returns the results of a call that has ended, and writes them into its records.
func (c *sendCall) results(records []*kgo.Record) kgo.ProduceResults {
	results := make(kgo.ProduceResults, len(records))
	for i, record := range records {
		m := &c.messages[i]
		record.Partition, record.Offset = m.partition, m.offset
		setDuplicate(record, m.duplicate)
		results[i] = kgo.ProduceResult{Record: record, Err: m.err}
	}
	return results
}

// sendCall is a call of Send.
type sendCall struct {
	messages  []outgoing
	partition *int32        // of all messages; nil: their keys decide
	open      atomic.Int64  // messages without a result
	done      chan struct{} // closed when all messages have a result
}

func (c *sendCall) ended() <-chan struct{} { return c.done }

// outgoing is a message on its way. It has its own copy of the record's fields, because the record
// belongs to the caller. If the caller's ctx ends, Send returns while the message may still be on
// its way.
type outgoing struct {
	call   *sendCall
	record batch.Record
	id     []byte // its DeduplicationID
	size   int    // see sizeOf

	// The result.
	partition int32
	offset    int64 // -1 if it is unknown
	duplicate bool  // offset is that of the earlier message
	err       error
}

func newSendCall(queue string, records []*kgo.Record) *sendCall {
	c := &sendCall{messages: make([]outgoing, len(records)), done: make(chan struct{})}
	c.open.Store(int64(len(records)))
	names := map[string][]byte{} // most messages have the same headers
	for i, r := range records {
		if r.Topic = queue; r.Timestamp.IsZero() {
			r.Timestamp = time.Now()
		}
		m := outgoing{call: c, size: sizeOf(r)}
		m.id, _ = headerOf(r.Headers, deduplicationHeader)
		m.record = batch.Record{Timestamp: r.Timestamp.UnixMilli(), Key: r.Key, Value: r.Value}
		m.record.Headers = make([]batch.RecordHeader, len(r.Headers))
		for j, h := range r.Headers {
			if names[h.Key] == nil {
				names[h.Key] = []byte(h.Key)
			}
			m.record.Headers[j] = batch.RecordHeader{Key: names[h.Key], Value: h.Value}
		}
		c.messages[i] = m
	}
	return c
}

// countResult tells that one more message has its result.
func (c *sendCall) countResult() {
	if c.open.Add(-1) == 0 {
		close(c.done)
	}
}
