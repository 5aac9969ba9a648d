package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/server/metadata"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// countingBox accepts dead letters and records the bytes that were written together.
type countingBox struct {
	mu     sync.Mutex
	sizes  []int
	values []string
	most   int // the letters that one write accepts before it fails; 0: all
}

func (l *countingBox) WriteDeadLetters(
	_ context.Context, _ string, _ metadata.TopicPartition, rs []batch.Record,
) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	size := 0
	for i, r := range rs {
		if l.most > 0 && i == l.most {
			return i, errors.New("no more for now")
		}
		size += len(r.Value)
		l.values = append(l.values, string(r.Value[:1])+fmt.Sprint(len(r.Value)))
	}
	l.sizes = append(l.sizes, size)
	return len(rs), nil
}

// The bytes that are written together are limited: they must fit into memory, and into one attempt.
func TestShareLargeDeadLetters(t *testing.T) {
	box := &countingBox{}
	f := newQueue(t, nil, map[string]string{"errors.deadletterqueue.topic.name": "dead"})
	f.manager.DeadLetters = box
	const n, size = 20, 300_000
	var together []batch.Record
	for range n / 2 {
		f.enqueue(value(strings.Repeat("x", size)))
		together = append(together, batch.Record{Value: []byte(strings.Repeat("y", size/10)), Timestamp: f.clock().UnixMilli()})
	}
	b, err := batch.BuildRecords(together, batch.BuildOptions{})
	f.must(err)
	_, err = f.produce(b)
	f.must(err)
	a, err := f.partition().Delivery().Acquire(delivery.AcquireArgs{Group: group, Member: "m", MaxRecords: n, MaxBytes: 10 << 20, MinOne: true})
	f.must(err)
	_, err = a.Wait(t.Context())
	f.must(err)
	f.must(f.acknowledge("m", share.Reject, 0, n-1))
	f.wantStart(n)
	box.mu.Lock()
	defer box.mu.Unlock()
	if len(box.values) != n || slices.Max(box.sizes) > 1<<20+size {
		t.Errorf("%d letters of %d, in attempts of %v bytes", len(box.values), n, box.sizes)
	}
}

// If an attempt fails, the letters that it has written are not written again.
func TestShareDeadLettersInPart(t *testing.T) {
	box := &countingBox{most: 2}
	f := newQueue(t, nil, map[string]string{"errors.deadletterqueue.topic.name": "dead"})
	f.manager.DeadLetters = box
	f.enqueue(value("a"), value("b"), value("c"), value("d"), value("e"))
	f.receive("m", 5)
	f.must(f.acknowledge("m", share.Accept, 1, 1))
	c, err := f.partition().Delivery().Acknowledge(delivery.AcknowledgeArgs{
		Group: group, Member: "m", Acks: []share.Ack{
			{First: 0, Last: 0, Types: []share.AckType{share.Reject}}, {First: 2, Last: 4, Types: []share.AckType{share.Reject}},
		},
	})
	f.must(err)
	f.must(c.Wait(t.Context()))
	f.wantStart(5)
	box.mu.Lock()
	defer box.mu.Unlock()
	f.want("dead letters", box.values, "a1", "c1", "d1", "e1")
}

// A group with read_committed gets no dead letters for records of aborted or open transactions.
func TestShareExpiresNothingAborted(t *testing.T) {
	box := &countingBox{}
	f := newQueue(t, map[string]string{"cleanup.policy": "ack,delete", "retention.ms": "60000"},
		map[string]string{"errors.deadletterqueue.topic.name": "dead", "share.isolation.level": "read_committed"})
	f.manager.DeadLetters = box
	f.mustSend(transactional(t, 7, 0, 0, "aborted"))
	f.mustMark(Marker{ProducerID: 7, ProducerEpoch: 0})
	f.mustSend(transactional(t, 8, 0, 0, "committed"))
	f.mustMark(Marker{ProducerID: 8, ProducerEpoch: 0, Commit: true})
	f.mustSend(transactional(t, 9, 0, 0, "open"))
	f.advance(2 * time.Minute)
	f.partition().ExpireQueue()
	f.wantStart(4)
	f.partition().ExpireQueue()
	f.wantLogStart(4)
	f.mustMark(Marker{ProducerID: 9, ProducerEpoch: 0})
	f.advance(2 * time.Minute)
	f.partition().ExpireQueue()
	f.wantStart(log.Offset(6))
	box.mu.Lock()
	defer box.mu.Unlock()
	f.want("dead letters", box.values, "c9")
}

// A dead letter may exceed max.message.bytes, because it is larger than its record. If it were
// refused, the queue would stand still.
func TestDeadLettersMayExceedTheLimit(t *testing.T) {
	f := newQueue(t, map[string]string{"max.message.bytes": "1000", "compression.type": "lz4"}, nil)
	large := records(t, -1, -1, -1, strings.Repeat("x", 1000))
	if _, err := f.partition().Produce(Sender{}, slices.Clone(large), nil); !errors.Is(err, batch.ErrTooLarge) {
		t.Errorf("a producer's batch: %v", err)
	}
	a, err := f.partition().ProduceDeadLetters(large)
	f.must(err)
	_, err = a.Wait(t.Context())
	f.must(err)
}

// A dead letter is written only after the decision to give up its record is committed. Otherwise
// the next leader might deliver the record again although it has a dead letter.
func TestDeadLetterWaitsForTheDecision(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		box := &countingBox{}
		f := newQueue(t, nil, map[string]string{"errors.deadletterqueue.topic.name": "dead"})
		f.enqueue(value("a"))
		f.want("first", f.receive("m", 1), "a/1")
		release := f.holdCommits()
		p := f.partition()
		f.manager.DeadLetters = box
		_, err := p.Delivery().Acknowledge(delivery.AcknowledgeArgs{
			Group: group, Member: "m", Acks: []share.Ack{{First: 0, Last: 0, Types: []share.AckType{share.Reject}}},
		})
		f.must(err)
		time.Sleep(50 * time.Millisecond) // the simulated clock moves only when all goroutines wait
		box.mu.Lock()
		if len(box.values) != 0 {
			t.Error("the dead letter is written before its record is given up for sure")
		}
		box.mu.Unlock()
		release()
		f.wantStart(1)
		box.mu.Lock()
		defer box.mu.Unlock()
		if len(box.values) != 1 {
			t.Errorf("dead letters: %v", box.values)
		}
	})
}
