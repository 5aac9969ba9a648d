package amqp

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/human"
	nodememory "balsa/internal/memory"
	"balsa/internal/timers"
	recordbatch "balsa/log/batch"
	"balsa/protocol/amqp"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
)

const (
	// streamWait is how long a fetch waits at the leader for a message.
	streamWait = 15 * time.Second
	// streamPause follows a fetch that has failed.
	streamPause = 200 * time.Millisecond
	// A fetch has streamFetchBytes, and streamInflateBytes once decompressed, plus one batch.
	streamFetchBytes, streamInflateBytes = 256 << 10, 1 << 20
	// Estimates of the memory of a partition's goroutine with its fetch, and of a decoded record or header.
	partitionBytes, recordBytes, headerBytes = 16 << 10, 192, 48
)

// streamReader fetches for the consumer of a stream, as a Kafka consumer without a group does. The
// broker keeps no position: an acknowledgement only returns credit. Each partition has a goroutine,
// which ends with the consumer. conn.mu guards the fields that change.
type streamReader struct {
	selection
	consumer *consumer
	topic    *metadata.Topic // as it was at basic.consume
	starts   map[int32]int64 // by partition; later partitions begin at 0

	changed sync.Cond // the consumer has credit, or is stopped
	opened  int       // partitions
	running context.Context
	stop    context.CancelFunc // nil: nothing runs
}

// open starts to read the partitions that an image adds. The caller holds conn.mu.
func (r *streamReader) open(image *metadata.Image) *amqp.Error {
	conn, t := r.consumer.channel.conn, image.TopicByID(r.topic.ID)
	if t == nil { // it was replaced before the consumer was registered
		return routing.NoQueue(r.consumer.queue)
	}
	if r.stop == nil {
		r.running, r.stop = context.WithCancel(conn.alive)
	}
	for ; r.opened < len(t.Partitions); r.opened++ {
		if partition := int32(r.opened); r.partition < 0 || r.partition == partition {
			if err := conn.take(partitionBytes); err != nil {
				return err
			}
			go r.read(partition, r.starts[partition])
		}
	}
	return nil
}

// wake lets the partitions look at the credit again. r may be nil.
func (r *streamReader) wake() {
	if r != nil {
		r.changed.Broadcast()
	}
}

// close ends the fetches of a stopped consumer. r may be nil. The caller holds conn.mu.
func (r *streamReader) close() {
	if r != nil && r.stop != nil {
		r.stop()
		r.wake()
	}
}

// existsIn says whether the stream is still there. r may be nil.
func (r *streamReader) existsIn(image *metadata.Image) bool {
	return r != nil && image.TopicByID(r.topic.ID) != nil
}

// read delivers a partition from an offset on. It outlasts failovers.
func (r *streamReader) read(partition int32, at int64) {
	conn := r.consumer.channel.conn
	defer conn.free(partitionBytes)
	for needs := 0; r.awaitRoom(needs); {
		fetched, next, err := r.fetch(partition, at)
		if needs = 0; fetched != nil {
			next, needs, err = r.pass(fetched, at)
		}
		if at = next; err != nil {
			r.failed(err)
			timers.Sleep(r.running, streamPause)
		} else if needs > 0 {
			timers.Sleep(r.running, roomPause)
		}
	}
}

// pass delivers the records of a fetch from an offset on, and returns the offset of the next fetch. If
// memory is short, needs has the bytes of the next record.
func (r *streamReader) pass(fetched *kmsg.FetchResponseTopicPartition, at int64) (next int64, needs int, _ error) {
	// A small batch may inflate to hundreds of megabytes. So only a few fetches at a time have records
	// that no ledger counts.
	slots := r.consumer.channel.server.inflating
	slots <- struct{}{}
	counted := sync.OnceFunc(func() { <-slots })
	defer counted()
	var inflated inflater
	decoded, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{
		Topic: r.topic.Name, Partition: fetched.Partition, Offset: at, IsolationLevel: kgo.ReadCommitted(),
	}, fetched, &inflated, nil)
	if decoded.Err != nil && next == at { // otherwise the next fetch begins with that batch
		return at, 0, errors.Join(errUnreadable, decoded.Err)
	}
	size := len(fetched.RecordBatches) + inflated.bytes // any record keeps its whole batch in memory
	for _, record := range decoded.Records {
		size += recordBytes + headerBytes*len(record.Headers)
	}
	records := slices.DeleteFunc(decoded.Records, func(record *kgo.Record) bool { return !r.wants(record) })
	if rest := r.deliver(records, size, counted); len(rest) > 0 {
		return rest[0].Offset, len(rest[0].Value) + 1, nil
	}
	return next, 0, nil
}

// awaitRoom waits until the client takes a message of some size. It returns false when the consumer is stopped.
func (r *streamReader) awaitRoom(bytes int) bool {
	conn := r.consumer.channel.conn
	for {
		conn.mu.Lock()
		running, room := r.awaitCredit(), conn.hasOutputRoom(bytes)
		room = room && conn.server.channels.Fits(conn.user, unackedBytes)
		conn.mu.Unlock()
		if !running || room {
			return running
		}
		if err := conn.refuseOversized(bytes); err != nil {
			conn.fail(err, consumeID)
			return false
		}
		if !timers.Sleep(r.running, roomPause) {
			return false
		}
	}
}

// awaitCredit waits until the prefetch allows a message, and the client has read most of its frames. It
// returns false when the consumer is stopped. The caller holds conn.mu.
func (r *streamReader) awaitCredit() bool {
	for r.running.Err() == nil && r.consumer.Demand(nil).Messages == 0 {
		r.changed.Wait()
	}
	return r.running.Err() == nil
}

// failed closes the channel if an error will last. A deleted stream cancels its consumer by the metadata.
func (r *streamReader) failed(err error) {
	c := r.consumer
	conn := c.channel.conn
	var refused *amqp.Error
	if kafkaerr.IsDenied(err) { // the leader may not know a new right yet
		refused = conn.require(routing.May(kmsg.ACLOperationRead, c.queue))
	} else if !queue.Temporary(err) && !errors.Is(err, kerr.OffsetOutOfRange) || errors.Is(err, errUnreadable) {
		refused = failed("cannot read the stream %s: %v", c.queue.AsQueue(), err)
	}
	conn.mu.Lock()
	defer conn.mu.Unlock()
	if refused != nil && r.running.Err() == nil {
		c.stop()
		c.channel.failLater(refused, consumeID)
	}
}

var errUnreadable = errors.New("a batch cannot be decoded")

// fetch waits for committed records, and returns them with the offset at which they begin.
// Without an error they are nil only if retention has deleted them.
func (r *streamReader) fetch(partition int32, at int64) (_ *kmsg.FetchResponseTopicPartition, from int64, _ error) {
	asked := kmsg.NewFetchRequestTopicPartition()
	asked.Partition, asked.FetchOffset, asked.PartitionMaxBytes = partition, at, streamFetchBytes
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.SessionEpoch, req.IsolationLevel = -1, -1, readCommitted
	req.MinBytes, req.MaxBytes, req.MaxWaitMillis = 1, streamFetchBytes, timers.WaitMillis(streamWait)
	req.Topics = []kmsg.FetchRequestTopic{
		{Topic: r.topic.Name, TopicID: r.topic.ID, Partitions: []kmsg.FetchRequestTopicPartition{asked}},
	}
	answer, err := r.consumer.channel.conn.client.Send(r.running, req)
	if err != nil {
		return nil, at, err
	}
	resp := answer.(*kmsg.FetchResponse)
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, at, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, at, kerr.LeaderNotAvailable
	}
	p := &resp.Topics[0].Partitions[0]
	if p.ErrorCode == kerr.OffsetOutOfRange.Code {
		if starts, err := r.listOffsets(r.running, earliestOffset, partition); err == nil && starts[partition] > at {
			return nil, starts[partition], nil // retention has deleted the messages before it
		}
	}
	if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
		return nil, at, err
	}
	return p, at, nil
}

// inflater decompresses the batches of one fetch, until they have streamInflateBytes.
type inflater struct{ bytes int }

// Decompress implements kgo.Decompressor.
func (i *inflater) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if i.bytes >= streamInflateBytes {
		return nil, errors.New("the fetch has enough records")
	}
	limit := nodememory.InflatedBatch.Bytes()
	data, err := recordbatch.Decompress(recordbatch.Codec(codec), src, limit)
	if errors.Is(err, recordbatch.ErrTooLarge) {
		err = fmt.Errorf("%w of %s; the node needs more memory", err, human.Bytes(limit))
	}
	i.bytes += len(data)
	return data, err
}

// deliver sends records, and returns those for which memory is short. Records wait for credit here while
// their user has used less than half of its memory for channels. Otherwise they are fetched again.
// size is their memory, and deliver calls counted before it waits.
func (r *streamReader) deliver(records []*kgo.Record, size int, counted func()) (rest []*kgo.Record) {
	conn := r.consumer.channel.conn
	ledger := conn.server.channels
	waits := ledger.Fits(conn.user, int64(size)+ledger.Limit()/2) && conn.take(size) == nil
	if waits {
		defer conn.free(size)
		counted()
	}
	conn.mu.Lock()
	defer conn.mu.Unlock()
	for i, record := range records {
		if !waits && r.consumer.Demand(nil).Messages == 0 || !r.awaitCredit() ||
			!conn.hasOutputRoom(len(record.Value)) || conn.take(unackedBytes) != nil {
			return records[i:]
		}
		r.send(record)
	}
	return nil
}

// send sends a record. The caller holds conn.mu, and has taken unackedBytes.
func (r *streamReader) send(record *kgo.Record) {
	c := r.consumer
	ch, content := c.channel, routing.MessageOf(record, c.queue.Name)
	p, place := &content.Properties, amqp.Table{{Name: streamOffset, Value: record.Offset}}
	if r.opened > 1 {
		place = place.With(streamPartition, record.Partition)
	}
	p.SetHeaders(append(place, p.Headers().Without(streamOffset).Without(streamPartition)...))
	if !p.Has(amqp.DeliveryMode) { // as in RabbitMQ
		p.Set(amqp.DeliveryMode, "1")
	}
	fitHeaders(p, record)
	d := &delivery{consumer: c, reader: &c.reader, sent: time.Now()}
	ch.server.traffic.countStreamed(d)
	c.answer()
	ch.conn.sendContent(ch.number, &amqp.BasicDeliver{
		Consumer: c.tag, Tag: ch.track(d, false), Exchange: content.Exchange, Key: content.Key,
	}, &content)
}

// isStreamed says whether a delivery is from a stream, and so holds no lock.
func (d *delivery) isStreamed() bool { return d.from == nil }

// finishStreamed returns the credit of the deliveries from streams, and returns the other settlements.
// A stream keeps its messages, so a requeue or a reject is like an acknowledgement. The caller holds
// conn.mu.
func (ch *channel) finishStreamed(all []settlement) (others []settlement) {
	if !slices.ContainsFunc(all, settlement.isStreamed) {
		return all
	}
	for _, s := range all {
		if !s.isStreamed() {
			others = append(others, s)
			continue
		}
		s.consumer.refund(1)
		ch.conn.free(unackedBytes)
		if s.kind == queue.Accept {
			ch.server.counts.acknowledged.Add(1)
		}
	}
	return others
}
