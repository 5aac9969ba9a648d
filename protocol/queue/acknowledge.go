package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/stack"
	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/tagged"
)

// Kind is the type of an acknowledgement. The values from 0 on are Kafka's.
type Kind int8

// The types of acknowledgements.
const (
	Gap     Kind = 0 // there is no message at this offset
	Accept  Kind = 1 // done
	Release Kind = 2 // deliver it again; the receipt is spent
	Reject  Kind = 3 // never deliver it again
	Renew   Kind = 4 // the lock begins anew
	// Return releases a message that no application has seen. balsa's brokers do not count that
	// delivery; Kafka's do.
	Return Kind = -1
	// Unlock ends the visibility timeout now. Unlike after a Release, the receipt can still accept the
	// message until somebody receives it, as in SQS.
	Unlock Kind = -2
)

// Place is the position of a message in its topic.
type Place struct {
	Partition int32
	Offset    int64
}

// chunkSize is how many offsets of a partition one request acknowledges at most.
const chunkSize = 5000

// maxTagged bounds the parts of a request that have a tagged field, such as ranges of receipts.
// Brokers close the connection after a request with more than 1,024 such fields.
const maxTagged = 1000

// Acknowledge acknowledges messages that the member has locked. It returns an error for each place
// where that failed: INVALID_RECORD_STATE means that the member's lock has ended. With Renew, span
// is the duration of the new lock (0: the group's). With Release, it is a delay before the next
// delivery.
//
// The places are in the queue's own topic. If the member has received a message twice, its place
// stands for the later delivery. Settle tells them apart, and takes messages of subscriptions, too.
func (m *Member) Acknowledge(ctx context.Context, kind Kind, span time.Duration, places []Place) map[Place]error {
	receipts := make([]Receipt, len(places))
	for i, place := range places {
		receipts[i] = m.receipt(place, 0)
	}
	failed := map[Place]error{}
	for receipt, err := range m.Settle(ctx, kind, span, receipts...) {
		failed[Place{receipt.Partition, receipt.Offset}] = err
	}
	return failed
}

// Settle is Acknowledge with the receipts of this member. A receipt is no longer valid when its
// message was delivered again.
func (m *Member) Settle(ctx context.Context, kind Kind, span time.Duration, receipts ...Receipt) map[Receipt]error {
	return m.ackAll(ctx, ackOp{kind: kind, span: span}, receipts)
}

// Fail is Queues.Fail with the receipts of this member.
func (m *Member) Fail(ctx context.Context, f Failure, receipts ...Receipt) map[Receipt]error {
	return m.ackAll(ctx, f.ackOp(), receipts)
}

// ackOp is the operation of one ShareAcknowledge request.
type ackOp struct {
	kind   Kind
	span   time.Duration
	reason string // see Failure
}

func (m *Member) ackAll(ctx context.Context, how ackOp, receipts []Receipt) map[Receipt]error {
	failed := map[Receipt]error{}
	m.ackEach(ctx, how, receipts, func(receipt Receipt, err error) {
		if err != nil {
			failed[receipt] = err
		}
	})
	return failed
}

// ackEach is Settle, but calls onResult with the result of each receipt as soon as the result is
// known. It makes one call at a time.
func (m *Member) ackEach(ctx context.Context, how ackOp, receipts []Receipt, onResult func(Receipt, error)) {
	d := acknowledgement{member: m, how: how, work: chunked(receipts), onResult: onResult}
	began := time.Now()
	if m.unanswered.Swap(false) {
		_ = m.refresh(ctx) // after an error the known leaders are tried
	}
	defer func() {
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			m.unanswered.Store(true)
		}
	}()
	for len(d.work) > 0 {
		err := d.round(ctx)
		if err == nil {
			began = time.Now()
			continue
		}
		if d.repeatable(err) {
			err = m.recover(ctx, err, began)
		}
		if err != nil {
			d.failAll(err)
		}
	}
}

// chunked groups receipts by partition, as sorted chunks of up to chunkSize in up to maxTagged
// ranges. No chunk has an offset twice.
func chunked(receipts []Receipt) map[source][][]Receipt {
	sorted := slices.Clone(receipts)
	slices.SortFunc(sorted, func(a, b Receipt) int {
		return cmp.Or(sourceOf(a).compare(sourceOf(b)), cmp.Compare(a.Offset, b.Offset), cmp.Compare(a.Delivery, b.Delivery))
	})
	sorted = slices.Compact(sorted)
	work, begin, ranges := map[source][][]Receipt{}, 0, 0
	for i, r := range sorted {
		next := i + 1
		if next < len(sorted) && !follows(r, sorted[next]) {
			ranges++
		}
		full := next-begin == chunkSize || ranges == maxTagged
		if next == len(sorted) || sourceOf(sorted[next]) != sourceOf(r) || sorted[next].Offset == r.Offset || full {
			work[sourceOf(r)] = append(work[sourceOf(r)], sorted[begin:next:next])
			begin, ranges = next, 0
		}
	}
	return work
}

// follows says whether two receipts of a partition are neighbours in one range.
func follows(r, next Receipt) bool { return next.Offset == r.Offset+1 && next.Delivery == r.Delivery }

// countRanges returns the number of ranges in a chunk.
func countRanges(chunk []Receipt) (n int) {
	for i, r := range chunk {
		if i == 0 || !follows(chunk[i-1], r) {
			n++
		}
	}
	return n
}

// acknowledgement is one call of Acknowledge.
type acknowledgement struct {
	member   *Member
	how      ackOp
	work     map[source][][]Receipt // messages that are not acknowledged yet: chunks by partition
	onResult func(Receipt, error)
}

// repeatable says whether the remaining requests can be sent again after an error. A Return takes
// back the count of its delivery, so the next delivery to the same member has that count again. If
// a broker has carried out a Return but its answer was lost, another Return could take the message
// from the worker that has it by then. A closed member receives nothing more.
func (d *acknowledgement) repeatable(err error) bool {
	refused := errors.Is(err, kerr.ShareSessionNotFound) || errors.Is(err, kerr.InvalidShareSessionEpoch)
	return d.how.kind != Return || refused || d.member.ctx.Err() != nil
}

// round sends the last chunk of each partition to its leader. It asks all leaders at once, so that
// no leader delays another. After an error the caller calls it again.
func (d *acknowledgement) round(ctx context.Context) (failed error) {
	byLink, ranges := map[*link]map[source][]Receipt{}, map[*link]int{}
	d.member.mu.Lock()
	for from, chunks := range d.work {
		if _, reads := d.member.topics[from.topic]; !reads { // the subscription has ended
			d.fail(from, &NotFoundError{from.topic})
			continue
		}
		l := d.member.leader[from]
		if l == nil {
			failed = fmt.Errorf("%v: %w", from, kerr.LeaderNotAvailable)
			continue
		}
		if ranges[l] += countRanges(chunks[len(chunks)-1]); ranges[l] > maxTagged {
			continue // a later round sends it
		}
		if byLink[l] == nil {
			byLink[l] = map[source][]Receipt{}
		}
		byLink[l][from] = chunks[len(chunks)-1]
	}
	d.member.mu.Unlock()
	var sending sync.WaitGroup
	var mu sync.Mutex // guards d and failed
	for l, receipts := range byLink {
		sending.Go(func() {
			stack.Grow()
			var errs map[source]error
			err := l.lock(ctx)
			if err == nil {
				errs, err = d.member.acknowledgeAt(ctx, l, d.how, receipts)
				l.unlock()
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed = err
				return
			}
			for from := range receipts {
				if err := d.finishChunk(from, errs[from]); err != nil {
					failed = fmt.Errorf("%v: %w", from, err)
				}
			}
		})
	}
	sending.Wait()
	return failed
}

// finishChunk removes the last chunk of a partition from the work, with the result err. The broker
// acknowledges all messages of a chunk or none. So if the lock of some message has ended, the chunk
// is halved, until that message is alone. After a temporary error the chunk stays, and finishChunk
// returns the error.
func (d *acknowledgement) finishChunk(from source, err error) error {
	chunks := d.work[from]
	chunk := chunks[len(chunks)-1]
	switch {
	case err != nil && Temporary(err):
		return err
	case err != nil && len(chunk) > 1 && (errors.Is(err, kerr.InvalidRecordState) || errors.Is(err, kerr.InvalidRequest)):
		half := len(chunk) / 2
		d.work[from] = append(chunks[:len(chunks)-1], chunk[:half], chunk[half:])
		return nil
	}
	for _, receipt := range chunk {
		d.onResult(receipt, err)
	}
	if d.work[from] = chunks[:len(chunks)-1]; len(d.work[from]) == 0 {
		delete(d.work, from)
	}
	return nil
}

// failAll ends all remaining receipts with an error.
func (d *acknowledgement) failAll(err error) {
	for from := range d.work {
		d.fail(from, err)
	}
}

// fail ends the remaining receipts of a partition with an error.
func (d *acknowledgement) fail(from source, err error) {
	for _, chunk := range d.work[from] {
		for _, receipt := range chunk {
			d.onResult(receipt, err)
		}
	}
	delete(d.work, from)
}

// acknowledgeAt sends one request to a leader. The caller holds the link's lock. The map has an
// error or nil for each partition.
func (m *Member) acknowledgeAt(
	ctx context.Context, l *link, how ackOp, receipts map[source][]Receipt,
) (map[source]error, error) {
	topics, kind, span := m.topicIDs(), how.kind, how.span
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.GroupID, req.MemberID = &m.config.Group, &m.id
	req.IsRenewAck = kind == Renew
	switch {
	case kind == Renew && span > 0:
		protocol.SetMillisTag(&req.UnknownTags, tagged.RenewLock, span)
	case kind == Release && span > 0:
		protocol.SetMillisTag(&req.UnknownTags, tagged.ReleaseDelay, span)
	case kind == Return:
		req.UnknownTags.Set(tagged.Return, nil)
		kind = Release
	case kind == Unlock:
		req.UnknownTags.Set(tagged.KeepReceipt, nil)
		kind = Release
	}
	if how.reason != "" {
		req.UnknownTags.Set(tagged.WorkerError, []byte(how.reason))
	}
	for _, from := range slices.SortedFunc(maps.Keys(receipts), source.compare) {
		p := kmsg.NewShareAcknowledgeRequestTopicPartition()
		p.Partition, p.AcknowledgementBatches = from.partition, batches(kind, receipts[from])
		if n := len(req.Topics); n == 0 || req.Topics[n-1].TopicID != topics[from.topic] {
			topic := kmsg.NewShareAcknowledgeRequestTopic()
			topic.TopicID = topics[from.topic]
			req.Topics = append(req.Topics, topic)
		}
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, p)
	}
	resp, err := m.sendAcks(ctx, l, req)
	if err != nil {
		return nil, err
	}
	errs := map[source]error{}
	for _, topic := range resp.(*kmsg.ShareAcknowledgeResponse).Topics {
		for _, p := range topic.Partitions {
			if name, ok := nameOf(topics, topic.TopicID); ok {
				errs[source{name, p.Partition}] = kafkaerr.FromTagged(p.ErrorCode, p.ErrorMessage, &p.UnknownTags)
			}
		}
	}
	return errs, nil
}

// sendAcks sends acknowledgements. balsa's brokers take them without a session, because a member's
// locks last longer than its session.
func (m *Member) sendAcks(ctx context.Context, l *link, req *kmsg.ShareAcknowledgeRequest) (kmsg.Response, error) {
	if l.epoch == 0 && !m.needsSession.Load() {
		resp, err := m.ask(ctx, l, req)
		if !errors.Is(err, kerr.InvalidShareSessionEpoch) {
			return resp, err
		}
		m.needsSession.Store(true)
	}
	if l.epoch == 0 {
		// Only a fetch can open a session. This one names no partitions.
		if _, err := m.request(ctx, l, m.fetchRequest(0)); err != nil {
			return nil, err
		}
	}
	req.ShareSessionEpoch = l.epoch
	return m.request(ctx, l, req)
}

// batches makes ranges of receipts with ascending offsets.
func batches(kind Kind, receipts []Receipt) []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch {
	var list []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch
	for i, r := range receipts {
		if i > 0 && follows(receipts[i-1], r) {
			list[len(list)-1].LastOffset = r.Offset
			continue
		}
		b := kmsg.NewShareAcknowledgeRequestTopicPartitionAcknowledgementBatch()
		b.FirstOffset, b.LastOffset, b.AcknowledgeTypes = r.Offset, r.Offset, []int8{int8(kind)}
		protocol.SetDeliveryTag(&b.UnknownTags, r.Delivery)
		list = append(list, b)
	}
	return list
}
