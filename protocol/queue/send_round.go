package queue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/tagged"
)

// sendRound is the messages that concurrent calls of Send send together.
type sendRound struct {
	*Queues

	queue        string
	messages     []*outgoing
	producer     *producer // nil: batches are not numbered
	leaveRefused bool      // see queueing.LeaveRefused

	mu      sync.Mutex         // guards until, and is held during a call of blocked
	until   time.Time          // the end of retries
	blocked func() (wait bool) // see SendBlocking; nil: the round does not wait for a disk
}

// sendTogether sends the messages of a round to all their partitions at once.
func (q *Queues) sendTogether(ctx context.Context, queue string, calls []*sendCall) {
	(&sendRound{Queues: q, queue: queue}).run(ctx, calls...)
}

func (r *sendRound) run(ctx context.Context, calls ...*sendCall) {
	r.until = time.Now().Add(r.timeout())
	for _, c := range calls {
		for i := range c.messages {
			r.messages = append(r.messages, &c.messages[i])
		}
	}
	var t topic
	err := r.retry(ctx, func() (err error) {
		if t, err = r.leadersOf(ctx, r.queue); err == nil {
			r.producer, err = r.Queues.producer(ctx)
		}
		return err
	})
	if err != nil {
		setResults(r.messages, stored{first: -1}, err)
		return
	}
	var sending sync.WaitGroup
	parts := r.place(t)
	for partition, messages := range parts {
		if len(parts) == 1 { // a new goroutine would have to grow its stack first
			r.sendTo(ctx, t, partition, messages)
		} else {
			sending.Go(func() { r.sendTo(ctx, t, partition, messages) })
		}
	}
	sending.Wait()
	r.release(r.producer)
}

// stored is the answer to a batch.
type stored struct {
	first    int64 // offset of the first message; -1 if it is unknown
	repeated []protocol.Repeated
	refused  []kmsg.ProduceResponseTopicPartitionErrorRecord // because of which the batch was not stored
}

// setResults sets the results of messages that were sent in one batch. A message that was not
// stored because it repeats an earlier one gets the offset of that.
func setResults(messages []*outgoing, s stored, err error) {
	for i, m := range messages {
		if m.offset, m.err = -1, err; s.first >= 0 {
			m.offset = s.first + int64(i)
		}
	}
	for _, r := range s.repeated {
		if i := int(r.Index); i >= 0 && i < len(messages) {
			messages[i].offset, messages[i].duplicate = r.Original, true
		}
	}
	for _, m := range messages {
		m.call.countResult()
	}
}

// retry calls f until it succeeds, fails for good, or the time for retries is over.
func (r *sendRound) retry(ctx context.Context, f func() error) error {
	fullDisk := time.Now().Add(diskTimeout)
	for {
		err := f()
		if err == nil {
			return nil
		}
		if until, ok := r.awaitDisk(err, fullDisk); !ok || !awaitRetry(ctx, err, until) {
			return err
		}
	}
}

// awaitDisk lets the caller wait if a storage error has lasted until the time fullDisk. That wait does
// not count against Patience. It returns the end of retries, or false if the caller does not wait.
func (r *sendRound) awaitDisk(err error, fullDisk time.Time) (until time.Time, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now := time.Now(); errors.Is(err, kerr.KafkaStorageError) && (now.After(fullDisk) || now.After(r.until)) {
		if r.blocked == nil || !r.blocked() {
			return time.Time{}, false
		}
		r.until = time.Now().Add(r.timeout())
	}
	return r.until, true
}

// diskTimeout is how long a batch is sent again after KAFKA_STORAGE_ERROR. Another leader takes
// over from a failed disk within that time. A full disk stays full until somebody makes space, so
// the caller had better know.
const diskTimeout = 3 * time.Second

// place chooses the partitions of the messages. Those that queueing.Placement leaves free
// go to one partition, as long as they fit into a batch, because a batch costs
// the brokers about the same whatever its size. The next round takes the next partition, so workers
// get messages from several leaders.
func (r *sendRound) place(t topic) map[int32][]*outgoing {
	led := r.led(t)
	parts := map[int32][]*outgoing{}
	next, room := int32(0), 0 // for messages without a key
	for _, m := range r.messages {
		if p := m.call.partition; p != nil && int(*p) < len(t.partitions) {
			m.partition = *p
		} else if home, fixed := t.placement.Of(m.record.Key, m.id, m.record.Value); fixed {
			m.partition = home
		} else {
			if room < m.size && len(led) > 0 {
				next, room = led[int(r.cursor.Add(1)%uint32(len(led)))], batchBytes
			}
			m.partition = next
			room -= m.size
		}
		parts[m.partition] = append(parts[m.partition], m)
	}
	return parts
}

// led returns the partitions for messages without a key: those that the broker of this process leads,
// because it needs no connection, or else all that have a leader.
func (r *sendRound) led(t topic) []int32 {
	var near, all []int32
	for i := range t.partitions {
		switch p := &t.partitions[i]; {
		case p.Leader < 0:
			continue
		case p.Leader == r.near:
			near = append(near, p.Partition)
			fallthrough
		default:
			all = append(all, p.Partition)
		}
	}
	if len(near) > 0 {
		return near
	}
	return all
}

// sendTo sends messages to a partition, one batch after another. If a batch is refused because of one
// of its messages, smaller ones follow until that message is alone. After any other error the rest is
// not sent, so that no message overtakes an earlier one.
func (r *sendRound) sendTo(ctx context.Context, t topic, partition int32, messages []*outgoing) {
	to := target{r.queue, partition}
	for most := len(messages); len(messages) > 0; {
		n := min(firstBatch(messages), most)
		numbers := r.producer.number(to, n)
		answer, err := r.sendBatch(ctx, &t, partition, messages[:n], numbers)
		if err != nil {
			r.producer.refused(to, numbers, isForMessage(err))
		}
		if errors.Is(err, kafkaerr.QueueFull) {
			if rest := failRefused(messages, answer); len(rest) < len(messages) {
				messages = rest
				continue
			}
		}
		switch {
		case isForMessage(err) && n > 1:
			most = n / 2
			continue
		case err != nil && !isForMessage(err):
			n = len(messages)
		}
		setResults(messages[:n], answer, err)
		messages = messages[n:]
		most = min(2*most, len(messages))
	}
}

// failRefused sets the results of the messages that a full queue has named, and returns the others.
func failRefused(messages []*outgoing, answer stored) (rest []*outgoing) {
	err := kafkaerr.QueueFull.Mark(kafkaerr.Explained(kerr.PolicyViolation, "queue is full"))
	refused := answer.refused
	for i, m := range messages {
		if len(refused) > 0 && int(refused[0].RelativeOffset) == i {
			setResults(messages[i:i+1], stored{first: -1}, err)
			refused = refused[1:]
		} else {
			rest = append(rest, m)
		}
	}
	return rest
}

// firstBatch returns how many of the messages go into the next batch.
func firstBatch(messages []*outgoing) int {
	bytes := 0
	for n, m := range messages {
		if bytes += m.size; bytes > batchBytes && n > 0 {
			return n
		}
	}
	return len(messages)
}

// isForMessage says whether a batch was refused because of one of its messages, or its size. Then it was
// not stored. After any other error nobody knows, or the producer is not valid any more.
func isForMessage(err error) bool {
	if errors.Is(err, kafkaerr.QueueFull) {
		return true
	}
	return slices.ContainsFunc([]error{kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.MessageTooLarge, kerr.RecordListTooLarge, batch.ErrTooLarge},
		func(target error) bool { return errors.Is(err, target) })
}

// sendBatch sends messages as one batch, and again if there is no answer. If the partition has moved,
// it changes t.
func (r *sendRound) sendBatch(ctx context.Context, t *topic, partition int32, messages []*outgoing, numbers *batch.Producer) (answer stored, err error) {
	records := make([]batch.Record, len(messages))
	for i, m := range messages {
		records[i] = m.record
	}
	options := batch.BuildOptions{Producer: numbers, Codec: r.Compression}
	if messages[0].size > batchBytes && options.Codec == batch.CodecNone { // it is alone
		options.Codec = batch.CodecZstd
	}
	b, err := batch.BuildRecords(records, options)
	if err != nil {
		return stored{first: -1}, err
	}
	unsure := false // an attempt without an answer may have stored the batch
	err = r.retry(ctx, func() (err error) {
		if answer, err = r.produce(ctx, *t, partition, b); err != nil && Temporary(err) {
			unsure = unsure || !errors.Is(err, kafkaerr.DiskFull)
			now, failed := r.topic(ctx, r.queue)
			if _, deleted := errors.AsType[*NotFoundError](failed); deleted {
				return failed
			}
			if failed == nil {
				*t = now
			}
		}
		return err
	})
	if unsure && isForMessage(err) {
		err = fmt.Errorf("refused after an attempt without an answer: %v", err) //nolint:errorlint // it does not say that nothing is stored
	}
	return answer, err
}

// produce sends a batch once.
func (r *sendRound) produce(ctx context.Context, t topic, partition int32, b batch.Batch) (stored, error) {
	unknown, leader := stored{first: -1}, t.leader(partition)
	if leader < 0 {
		return unknown, &LeaderError{t.name, partition}
	}
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, int32(r.timeout().Milliseconds())
	to := kmsg.NewProduceRequestTopic()
	to.Topic, to.TopicID = t.name, t.id
	p := kmsg.NewProduceRequestTopicPartition()
	p.Partition, p.Records = partition, b
	p.UnknownTags.Set(tagged.WantRepeated, nil)
	if r.leaveRefused {
		p.UnknownTags.Set(tagged.LeaveRefused, nil)
	}
	to.Partitions = append(to.Partitions, p)
	req.Topics = append(req.Topics, to)
	resp, err := request[*kmsg.ProduceResponse](ctx, r.broker(leader), req)
	if err != nil {
		return unknown, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return unknown, fmt.Errorf("send to %s/%d: the answer names no partition", t.name, partition)
	}
	answer := &resp.Topics[0].Partitions[0]
	if answer.ErrorCode == kerr.DuplicateSequenceNumber.Code { // it was stored so long ago that its offset is forgotten
		return unknown, nil
	}
	result := stored{
		first: answer.BaseOffset, refused: answer.ErrorRecords,
		repeated: protocol.RepeatedTag(&answer.UnknownTags, tagged.Repeated),
	}
	return result, kafkaerr.FromTagged(answer.ErrorCode, answer.ErrorMessage, &answer.UnknownTags)
}
