package partition

import (
	"slices"
	"testing"
	"time"

	"balsa/log/batch"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// A delay counts from the broker's receipt of the record. The producer's clock may be wrong, and
// many records have no timestamp.
func TestShareDelayByTheBrokersClock(t *testing.T) {
	f := newQueue(t, nil, nil)
	now := f.clock().UnixMilli()
	for name, sent := range map[string]int64{"untimed": -1, "behind": now - 3_600_000, "ahead": now + 60_000} {
		r := value(name)
		r.Timestamp, r.Headers = sent, []batch.RecordHeader{{Key: []byte(delivery.DelayHeader), Value: []byte("6000")}}
		f.enqueue(r)
	}
	f.advance(5999 * time.Millisecond)
	f.want("too early", f.receive("m", 9))
	f.advance(time.Millisecond)
	got := f.receive("m", 9)
	slices.Sort(got)
	f.want("all are due", got, "ahead/1", "behind/1", "untimed/1")
}

// queue.delay.ms applies to the records that do not ask for a delay of their own.
func TestDelayOfAQueue(t *testing.T) {
	f := newQueue(t, map[string]string{"queue.delay.ms": "10000"}, nil)
	waiting := f.offerSome("m", nil)
	f.enqueue(value("a"))
	if got := f.handed(waiting); got != "" {
		t.Errorf("a waiting fetch got %s at once", got)
	}
	with := func(s, header, ms string) batch.Record {
		r := value(s)
		r.Headers = []batch.RecordHeader{{Key: []byte(header), Value: []byte(ms)}}
		return r
	}
	f.enqueueBatch(value("b"), with("at once", delivery.DelayHeader, "0"), with("later", delivery.DelayHeader, "15000"))
	f.want("only one asks for no delay", f.receive("m", 9), "at once/1")
	f.advance(10*time.Second - time.Millisecond)
	f.want("too early", f.receive("m", 9))
	f.advance(time.Millisecond)
	f.want("the delay of the queue", f.receive("m", 9), "a/1", "b/1")
	f.advance(5 * time.Second)
	f.want("a delay of its own", f.receive("m", 9), "later/1")
}

// The timestamps of producers do not change when a message expires.
func TestQueueExpiresByTheBrokersClock(t *testing.T) {
	f := newQueue(t, map[string]string{"cleanup.policy": "ack,delete", "retention.ms": "60000"}, nil)
	now := f.clock().UnixMilli()
	untimed, behind, ahead := value("untimed"), value("behind"), value("ahead")
	untimed.Timestamp, behind.Timestamp, ahead.Timestamp = -1, now-3_600_000, now+36_000_000
	f.enqueue(untimed, behind, ahead)
	f.advance(time.Minute)
	f.partition().ExpireQueue()
	f.want("all are there", f.receive("m", 9), "untimed/1", "behind/1", "ahead/1")
	if o, err := f.partition().ListOffset(now, -1, false); err != nil || o.Offset != 0 || o.Timestamp != now {
		t.Errorf("by time: %+v, %v", o, err)
	}
	if o, err := f.partition().ListOffset(MaxTimestamp, -1, false); err != nil || o.Offset != 0 || o.Timestamp != now {
		t.Errorf("the latest time: %+v, %v", o, err)
	}
	f.must(f.acknowledge("m", share.Release, 0, 2))
	f.advance(time.Millisecond)
	f.partition().ExpireQueue()
	f.wantStart(3)
}

// A message whose delay is longer than the queue's time to live can be received after the delay.
// Its time to live begins then. Messages after it expire as usual.
func TestQueueExpiryCountsFromTheEndOfADelay(t *testing.T) {
	for _, seen := range []bool{true, false} {
		f := newQueue(t, map[string]string{"cleanup.policy": "ack,delete", "retention.ms": "60000"}, nil)
		delayed := value("delayed")
		delayed.Headers = []batch.RecordHeader{{Key: []byte(delivery.DelayHeader), Value: []byte("180000")}}
		f.enqueue(value("a"), delayed, value("b"))
		if seen {
			f.want("what is not delayed", f.receive("m", 9), "a/1", "b/1")
		}
		f.advance(2 * time.Minute)
		f.partition().ExpireQueue()
		f.wantStart(1)
		f.want("it is not due", f.receive("m", 9))
		f.restart()
		f.advance(time.Minute + 59*time.Second)
		f.partition().ExpireQueue()
		f.want("it has its minute", f.receive("m", 9), "delayed/1")
		f.must(f.acknowledge("m", share.Release, 1, 1))
		f.advance(2 * time.Second)
		f.partition().ExpireQueue()
		f.wantStart(3)
	}
}

// A queue without any groups keeps its delayed messages, too.
func TestQueueWithoutGroupsKeepsWhatIsDelayed(t *testing.T) {
	f := newFixture(t, map[string]string{"cleanup.policy": "ack,delete", "retention.ms": "60000"})
	delayed := value("delayed")
	delayed.Headers = []batch.RecordHeader{{Key: []byte(delivery.DelayHeader), Value: []byte("180000")}}
	f.enqueue(value("a"), delayed, value("b"))
	f.advance(2 * time.Minute)
	f.partition().ExpireQueue()
	f.wantLogStart(1)
	f.advance(3 * time.Minute)
	f.partition().ExpireQueue()
	f.wantLogStart(3)
}
