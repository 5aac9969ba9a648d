package queue

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/acquired"
	"balsa/protocol/tagged"
)

// link is a member's share session with one broker. Each request of a session carries its next
// epoch, so requests are sent one at a time.
type link struct {
	node       int32
	partitions []source // led by the broker; guarded by Member.mu

	// mutex has capacity 1: the goroutine whose value is in it holds the lock. Unlike a sync.Mutex,
	// waiting for it ends with a context. It guards the three below.
	mutex   chan struct{}
	epoch   int32    // of the next request; 0 opens a session
	opened  bool     // a session was opened
	fetched []source // partitions of the session; none if it was opened to acknowledge

	// Only the receiving goroutine uses the fields below.
	polling bool      // a poll is under way
	pollEnd time.Time // when its wait is over
}

func newLink(node int32) *link { return &link{node: node, mutex: make(chan struct{}, 1)} }

// lock returns the context's error if that ends first.
func (l *link) lock(ctx context.Context) error {
	select {
	case l.mutex <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *link) unlock() { <-l.mutex }

// advance sets the epoch of the next request. After an error that request opens a new session.
func (l *link) advance(err error) {
	switch {
	case err != nil:
		l.epoch, l.fetched = 0, nil
	case l.epoch == math.MaxInt32:
		l.epoch = 1
	default:
		l.epoch++
	}
}

// maxFetchBytes limits the records of one response.
const maxFetchBytes = 32 << 20

// fetch acquires up to limit messages from one leader. It waits up to wait for the first. If only
// some partitions fail, it returns the messages of the others together with an error.
func (m *Member) fetch(ctx context.Context, l *link, limit int, wait time.Duration) ([]Message, error) {
	if err := l.lock(ctx); err != nil {
		return nil, err
	}
	defer l.unlock()
	topics := m.topicIDs()
	m.mu.Lock()
	partitions := slices.Clone(l.partitions)
	m.mu.Unlock()
	if !slices.Equal(partitions, l.fetched) {
		l.epoch = 0
	}
	req := m.fetchRequest(l.epoch)
	req.MaxWaitMillis = timers.WaitMillis(wait)
	req.MaxRecords, req.BatchSize = int32(min(limit, math.MaxInt32)), int32(min(limit, math.MaxInt32))
	if m.config.Lock > 0 {
		protocol.SetMillisTag(&req.UnknownTags, tagged.Visibility, m.config.Lock)
	}
	if m.config.KeyLimit > 1 {
		protocol.SetCountTag(&req.UnknownTags, tagged.KeyRecords, int64(m.config.KeyLimit))
	}
	if m.config.overLimit {
		req.UnknownTags.Set(tagged.WantOverLimit, nil)
	}
	m.namePartitions(req, partitions, topics)
	since := m.stranded.now()
	resp, err := m.request(ctx, l, req)
	if err != nil {
		return nil, err
	}
	l.fetched = partitions
	response := resp.(*kmsg.ShareFetchResponse)
	lock := m.config.Lock
	if lock == 0 {
		lock = time.Duration(response.AcquisitionLockTimeoutMillis) * time.Millisecond
	}
	messages, gaps, err := m.acquired(response, topics, time.Now().Add(lock), since)
	if len(gaps) > 0 {
		// If this fails, the offsets are acquired again later, and recognized as gaps again.
		_, _ = m.acknowledgeAt(ctx, l, ackOp{kind: Gap}, gaps)
	}
	return messages, err
}

// namePartitions adds partitions to a fetch: all if it opens a session, else those with a state epoch.
func (m *Member) namePartitions(req *kmsg.ShareFetchRequest, partitions []source, topics map[string][16]byte) {
	for _, from := range partitions {
		p := kmsg.NewShareFetchRequestTopicPartition()
		p.Partition = from.partition
		if epoch, known := m.stranded.epoch(from); known {
			protocol.SetCountTag(&p.UnknownTags, tagged.StateEpoch, epoch)
		} else if req.ShareSessionEpoch != 0 {
			continue
		}
		if n := len(req.Topics); n == 0 || req.Topics[n-1].TopicID != topics[from.topic] {
			topic := kmsg.NewShareFetchRequestTopic()
			topic.TopicID = topics[from.topic]
			req.Topics = append(req.Topics, topic)
		}
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, p)
	}
}

func (m *Member) fetchRequest(epoch int32) *kmsg.ShareFetchRequest {
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch = &m.config.Group, &m.id, epoch
	req.MinBytes, req.MaxBytes = 1, cmp.Or(m.config.MaxBytes, maxFetchBytes)
	req.ShareAcquireMode = 1 // no more records than MaxRecords
	return req
}

// request sends the next request of the session. The caller holds the link's lock.
func (m *Member) request(ctx context.Context, l *link, req kmsg.Request) (kmsg.Response, error) {
	l.opened = true
	resp, err := m.ask(ctx, l, req)
	l.advance(err)
	return resp, err
}

// ask sends a request to the link's broker. An error code of the whole response becomes an error;
// those of single partitions stay in the response.
func (m *Member) ask(ctx context.Context, l *link, req kmsg.Request) (resp kmsg.Response, err error) {
	resp, err = m.queues.broker(l.node).Request(ctx, req)
	if err != nil {
		return nil, fmt.Errorf("ask node %d: %w", l.node, err)
	}
	switch r := resp.(type) {
	case *kmsg.ShareFetchResponse:
		err = kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage)
	case *kmsg.ShareAcknowledgeResponse:
		err = kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage)
	}
	return resp, err
}

// acquired returns the messages that a response gives to this member. gaps are the acquired offsets
// that have no record, by partition. If some partitions fail, err is the error of the last of them.
// since is the clock of m.stranded before the request.
func (m *Member) acquired(
	resp *kmsg.ShareFetchResponse, topics map[string][16]byte, lockedUntil time.Time, since int,
) (messages []Message, gaps map[source][]Receipt, err error) {
	gaps = map[source][]Receipt{}
	for i := range resp.Topics {
		topic, ok := nameOf(topics, resp.Topics[i].TopicID)
		if !ok {
			continue
		}
		for j := range resp.Topics[i].Partitions {
			p := &resp.Topics[i].Partitions[j]
			from := source{topic, p.Partition}
			m.strand(since, m.unsent(from, &p.UnknownTags))
			if p.ErrorCode == kerr.FencedStateEpoch.Code {
				m.stranded.reset.Store(true)
				continue
			}
			if failed := kafkaerr.FromCode(p.ErrorCode, p.ErrorMessage); failed != nil {
				if !m.unsubscribed(from, failed) {
					err = fmt.Errorf("receive from %v: %w", from, failed)
				}
				continue
			}
			m.queues.decoding <- struct{}{}
			records, failed := acquired.Decode(topic, p.Partition, p.Records)
			<-m.queues.decoding
			if failed != nil {
				err = fmt.Errorf("read records of %v: %w", from, failed)
			}
			found, missing := match(p.AcquiredRecords, records, failed == nil)
			maxPriority, _ := protocol.CountTag(&p.UnknownTags, tagged.MaxPriority)
			for k := range found {
				found[k].maxPriority = uint8(maxPriority)
				found[k].LockedUntil, found[k].Receipt = lockedUntil, m.Receipt(found[k])
				found[k].Receipt.TopicID = shortID(resp.Topics[i].TopicID)
			}
			if messages = append(messages, found...); m.config.pooled {
				m.stranded.learnEpoch(from, &p.UnknownTags)
			}
			for _, offset := range missing {
				gap := m.receipt(Place{p.Partition, offset}, 0)
				gap.Topic = topic
				gaps[from] = append(gaps[from], gap)
			}
		}
	}
	return messages, gaps, err
}

// shortID returns the part of a topic's id that receipts have.
func shortID(id [16]byte) uint32 { return binary.BigEndian.Uint32(id[:]) }

// match returns the messages and the missing offsets of acquired.Match.
func match(ranges []acquired.Range, records []*kgo.Record, complete bool) (messages []Message, missing []int64) {
	var count int64
	for i := range ranges {
		count += min(max(ranges[i].LastOffset-ranges[i].FirstOffset+1, 0), int64(len(records)))
	}
	messages = slices.Grow(messages, int(min(count, int64(len(records)))))
	missing = acquired.Match(ranges, records, complete, func(record *kgo.Record, in *acquired.Range) {
		message := Message{Record: record, Deliveries: int(in.DeliveryCount)}
		if at, ok := protocol.CountTag(&in.UnknownTags, tagged.FirstDelivery); ok {
			message.FirstReceived = time.UnixMilli(at)
		}
		messages = append(messages, message)
	})
	return messages, missing
}
