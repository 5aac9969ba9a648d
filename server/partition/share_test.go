package partition

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
	"balsa/server/metadata"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// group is the share group of these tests.
const group = "workers"

// newQueue is a fixture whose topic is a queue with one share group.
func newQueue(t testing.TB, topic, groupConfigs map[string]string) *fixture {
	t.Helper()
	configs := map[string]string{"cleanup.policy": "ack", "message.timestamp.type": "CreateTime"}
	maps.Copy(configs, topic)
	f := newFixture(t, configs)
	f.image.SetGroupConfigs(group, groupConfigs)
	f.initialize()
	return f
}

func (f *fixture) initialize() {
	f.t.Helper()
	if err := f.partition().ShareInitialize(f.t.Context(), group, share.Epoch{}); err != nil {
		f.t.Fatal(err)
	}
}

// enqueue writes each record in a batch of its own.
func (f *fixture) enqueue(records ...batch.Record) {
	f.t.Helper()
	for _, r := range records {
		if r.Timestamp == 0 {
			r.Timestamp = f.clock().UnixMilli()
		}
		b, err := batch.BuildRecords([]batch.Record{r}, batch.BuildOptions{})
		if err != nil {
			f.t.Fatal(err)
		}
		if _, err := f.produce(b); err != nil {
			f.t.Fatal(err)
		}
	}
}

func value(s string) batch.Record { return batch.Record{Value: []byte(s)} }

func keyed(key, s string) batch.Record { return batch.Record{Key: []byte(key), Value: []byte(s)} }

// enqueueBatch writes all records in one batch.
func (f *fixture) enqueueBatch(records ...batch.Record) {
	f.t.Helper()
	b, err := batch.BuildRecords(records, batch.BuildOptions{})
	f.must(err)
	_, err = f.produce(b)
	f.must(err)
}

// receive acquires records and returns the value and the delivery count of each.
func (f *fixture) receive(member string, limit int) []string {
	f.t.Helper()
	a, err := f.partition().Delivery().Acquire(delivery.AcquireArgs{
		Group: group, Member: member, MaxRecords: limit, RecordLimit: true, MaxBytes: 1 << 20, MinOne: true, KeyRecords: f.keyRecords,
	})
	if err != nil {
		f.t.Fatal(err)
	}
	if a == nil {
		return nil
	}
	got, err := a.Wait(f.t.Context())
	if err != nil {
		f.t.Fatal(err)
	}
	var out []string
	for data := got.Records; len(data) > 0; {
		h, err := batch.ParseHeader(data)
		if err != nil {
			f.t.Fatal(err)
		}
		r := batch.Batch(data[:h.Length]).Records(1 << 20)
		for r.Next() {
			rec := r.Record()
			for _, acquired := range got.Acquired {
				if acquired.First <= rec.Offset && rec.Offset <= acquired.Last {
					out = append(out, fmt.Sprintf("%s/%d", rec.Value, acquired.DeliveryCount))
				}
			}
		}
		r.Close()
		data = data[h.Length:]
	}
	return out
}

func (f *fixture) acknowledge(member string, typ share.AckType, first, last log.Offset) error {
	f.t.Helper()
	c, err := f.partition().Delivery().Acknowledge(delivery.AcknowledgeArgs{
		Group: group, Member: member, Acks: []share.Ack{{First: first, Last: last, Types: []share.AckType{typ}}},
	})
	if err != nil {
		return err
	}
	return c.Wait(f.t.Context())
}

func (f *fixture) want(what string, got []string, want ...string) {
	f.t.Helper()
	if !slices.Equal(got, want) {
		f.t.Fatalf("%s: got %q, want %q", what, got, want)
	}
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func TestShareDelivery(t *testing.T) {
	f := newQueue(t, nil, nil)
	f.enqueue(value("a"), value("b"), value("c"))
	f.want("first", f.receive("m1", 2), "a/1", "b/1")
	f.want("another member gets the rest", f.receive("m2", 2), "c/1")
	f.want("nothing is left", f.receive("m1", 2))
	if err := f.acknowledge("m2", share.Accept, 0, 0); !errors.Is(err, kerr.InvalidRecordState) {
		t.Errorf("another member's record was acknowledged: %v", err)
	}
	f.must(f.acknowledge("m1", share.Accept, 0, 0))
	f.must(f.acknowledge("m1", share.Release, 1, 1))
	f.want("a released record comes again", f.receive("m2", 9), "b/2")
	f.must(f.acknowledge("m2", share.Accept, 1, 2))
	f.want("all is acknowledged", f.receive("m2", 9))
}

// A batch that does not fit into the bytes that are left is not taken for a hole in the log.
func TestShareLargeBatch(t *testing.T) {
	f := newQueue(t, nil, nil)
	large := strings.Repeat("x", 600<<10)
	f.enqueueBatch(value("a"), value("b"))
	f.enqueueBatch(value(large), value("c"))
	f.enqueueBatch(value(large), value("d"))
	f.want("what there is room for", f.receive("m1", 9), "a/1", "b/1", large+"/1", "c/1")
	f.want("the next", f.receive("m1", 9), large+"/1", "d/1")
	a, err := f.partition().Delivery().Acquire(delivery.AcquireArgs{Group: group, Member: "m2", MaxRecords: 9, MaxBytes: 1 << 20})
	if err != nil || a != nil {
		t.Errorf("there is more: %v, %v", a, err)
	}
	f.enqueueBatch(value(large), value("e"))
	if a, err := f.partition().Delivery().Acquire(delivery.AcquireArgs{Group: group, Member: "m2", MaxRecords: 9, MaxBytes: 1 << 10}); err != nil || a != nil {
		t.Errorf("a batch that is too large is taken: %v, %v", a, err)
	}
	f.want("and is still there", f.receive("m2", 9), large+"/1", "e/1")
}

func TestShareSurvivesRestart(t *testing.T) {
	f := newQueue(t, nil, nil)
	f.enqueue(value("a"), value("b"), value("c"), value("d"))
	f.want("first", f.receive("m1", 3), "a/1", "b/1", "c/1")
	f.must(f.acknowledge("m1", share.Accept, 1, 1))
	f.must(f.acknowledge("m1", share.Release, 2, 2))
	f.restart() // from the log
	f.want("the lock of a holds", f.receive("m2", 9), "c/2", "d/1")
	f.must(f.acknowledge("m2", share.Release, 2, 2))
	f.must(f.acknowledge("m2", share.Release, 3, 3))
	f.must(f.partition().group.Load().Checkpoint())
	f.restart() // from a checkpoint
	f.must(f.acknowledge("m1", share.Accept, 0, 0))
	f.want("counts are kept", f.receive("m1", 9), "c/3", "d/2")
	f.restart()
	f.advance(time.Minute)
	f.want("locks end; a record that failed three times comes alone", f.receive("m3", 9), "c/4")
	f.want("the rest", f.receive("m3", 9), "d/3")
}

func TestShareLockEndsByItself(t *testing.T) {
	f := newQueue(t, nil, map[string]string{"share.record.lock.duration.ms": "1000"})
	f.enqueue(value("a"))
	f.want("first", f.receive("m1", 1), "a/1")
	p := f.partition()
	w := newWaitingFetch(1)
	p.Delivery().Watch(w, group)
	defer p.Delivery().Unwatch(w, group, true)
	f.want("it is locked", f.receive("m2", 1))
	f.advance(time.Hour)
	<-w.C() // the lock ends without any request
	f.want("it comes again", f.receive("m2", 1), "a/2")
	if err := f.acknowledge("m1", share.Accept, 0, 0); !errors.Is(err, kerr.InvalidRecordState) {
		t.Errorf("a member whose lock has ended acknowledged the record: %v", err)
	}
}

// A group that starts at the end of a topic still gets all records of partitions that are added
// later.
func TestShareAddedPartition(t *testing.T) {
	f := newFixture(t, map[string]string{"message.timestamp.type": "CreateTime"})
	f.image.SetGroupConfigs(group, nil)
	f.enqueue(value("a"))
	f.must(f.partition().ShareAdd(t.Context(), group, share.Epoch{}))
	f.want("what was there before", f.receive("m", 9), "a/1")
}

func TestShareRelease(t *testing.T) {
	f := newQueue(t, nil, nil)
	f.enqueue(value("a"), value("b"))
	detached := queueing.DetachedPrefix + "m2"
	f.want("first", f.receive("m1", 1), "a/1")
	f.want("second", f.receive(detached, 1), "b/1")
	f.partition().Delivery().Release(group, "m1")
	f.partition().Delivery().Release(group, detached)
	f.want("only the connected member's is released", f.receive("m3", 9), "a/2")
}

// Records that failed often are delivered in smaller and smaller parts, the last time each one
// alone.
func TestShareIsolates(t *testing.T) {
	f := newQueue(t, nil, nil)
	f.enqueueBatch(value("a"), value("b"), value("c"), value("d"), value("e"))
	var got []string
	for i := range 20 {
		if i == 3 {
			f.enqueue(value("new"))
		}
		if parts := f.receive("m", 500); len(parts) > 0 {
			got = append(got, strings.Join(parts, " "))
		}
		f.partition().Delivery().Release(group, "m")
	}
	f.want("each time", got,
		"a/1 b/1 c/1 d/1 e/1", "a/2 b/2 c/2 d/2 e/2", "a/3 b/3 c/3 d/3 e/3",
		"a/4 b/4", "a/5", "b/5", "c/4 d/4", "c/5", "d/5", "e/4", "e/5",
		"new/1", "new/2", "new/3", "new/4", "new/5")
}

func TestShareDelay(t *testing.T) {
	f := newQueue(t, map[string]string{"queue.invalid.headers": "ignore"}, nil)
	at := f.clock().Add(10 * time.Minute).UnixMilli()
	header := func(key, value string) []batch.RecordHeader {
		return []batch.RecordHeader{{Key: []byte(key), Value: []byte(value)}}
	}
	late, later, odd := value("late"), value("later"), value("odd")
	late.Headers = header(delivery.DeliverAtHeader, fmt.Sprint(at))
	later.Headers = header(delivery.DelayHeader, fmt.Sprint(15*time.Minute.Milliseconds()))
	odd.Headers = header(delivery.DelayHeader, "soon")
	f.enqueue(late, later, odd, value("now"))
	delayed := func(when string, lag, delayed int64) {
		t.Helper()
		if s, err := f.partition().Delivery().Progress(group, 0); err != nil || s.Lag != lag || s.Delayed != delayed {
			t.Errorf("%s: lag %d with %d delayed, %v; want %d with %d", when, s.Lag, s.Delayed, err, lag, delayed)
		}
	}
	delayed("before anybody received", 4, 2)
	f.want("those behind are not blocked", f.receive("m", 9), "odd/1", "now/1")
	delayed("with the rest in flight", 4, 2)
	f.must(f.acknowledge("m", share.Accept, 2, 3))
	f.restart()
	f.want("not yet", f.receive("m", 9))
	f.advance(10 * time.Minute)
	f.want("one is due", f.receive("m", 9), "late/1")
	f.advance(5 * time.Minute)
	f.want("the other too, and the first's lock is over", f.receive("m", 9), "late/2", "later/1")
}

// A detached member cannot release a record that is done. It would report the message as released,
// but it never comes again.
func TestShareReleaseOfDecided(t *testing.T) {
	f := newQueue(t, nil, nil)
	f.enqueue(value("a"))
	detached := queueing.DetachedPrefix + "m"
	f.want("received", f.receive(detached, 1), "a/1")
	f.must(f.acknowledge(detached, share.Accept, 0, 0))
	f.must(f.acknowledge(detached, share.Accept, 0, 0)) // a repeated acknowledgement succeeds: the first response may have been lost
	for _, kind := range []share.AckType{share.Release, share.Reject, share.Renew} {
		if err := f.acknowledge(detached, kind, 0, 0); !errors.Is(err, kerr.InvalidRecordState) {
			t.Errorf("decided as %v after it was accepted: %v", kind, err)
		}
	}
	f.must(f.acknowledge("m", share.Release, 0, 0)) // as in Kafka
}

// A delivery time that is far too late, because it is in microseconds for example, does not keep
// the record and all later segments for ever.
func TestShareLongestDelay(t *testing.T) {
	f := newQueue(t, map[string]string{"queue.invalid.headers": "ignore", "retention.ms": "-1"}, nil)
	never := value("never")
	never.Headers = []batch.RecordHeader{{Key: []byte(delivery.DeliverAtHeader), Value: fmt.Append(nil, f.clock().UnixMicro())}}
	f.enqueue(never)
	f.want("not now", f.receive("m", 9))
	f.advance(queueing.MaxDelay)
	f.want("but after the longest delay", f.receive("m", 9), "never/1")
}

func TestShareKeyOrder(t *testing.T) {
	f := newQueue(t, nil, map[string]string{"share.ordering": "key"})
	f.enqueue(keyed("x", "x1"), keyed("x", "x2"), keyed("y", "y1"), keyed("x", "x3"), keyed("y", "y2"), value("-"))
	f.want("one of each key", f.receive("m1", 9), "x1/1", "y1/1", "-/1")
	f.must(f.acknowledge("m1", share.Accept, 0, 0))
	f.want("the next of x", f.receive("m2", 9), "x2/1")
	f.restart()
	f.want("a new leader knows the locks", f.receive("m3", 9))
	f.must(f.acknowledge("m2", share.Release, 1, 1))
	f.must(f.acknowledge("m1", share.Accept, 2, 2))
	f.want("a released record comes before later ones", f.receive("m3", 9), "x2/2", "y2/1")
	f.must(f.acknowledge("m3", share.Accept, 1, 1))
	f.want("then they", f.receive("m3", 9), "x3/1")
}

func TestShareKeyRecords(t *testing.T) {
	f := newQueue(t, nil, map[string]string{"share.ordering": "key"})
	f.keyRecords = 2
	f.enqueue(keyed("x", "x1"), keyed("x", "x2"), keyed("y", "y1"), keyed("x", "x3"), keyed("y", "y2"))
	f.want("two of each key", f.receive("m1", 9), "x1/1", "x2/1", "y1/1", "y2/1")
	f.must(f.acknowledge("m1", share.Release, 0, 0))
	f.restart()
	f.want("a new leader knows who has the keys", f.receive("m2", 9))
	f.must(f.acknowledge("m1", share.Accept, 1, 1))
	f.want("a released record comes before later ones", f.receive("m2", 9), "x1/2", "x3/1")
}

// A fetch gets the records of a key only up to a delayed one.
func TestShareKeyRecordsEndAtADelay(t *testing.T) {
	f := newQueue(t, nil, map[string]string{"share.ordering": "key"})
	f.keyRecords = 3
	late := keyed("x", "x3")
	late.Headers = []batch.RecordHeader{{Key: []byte(delivery.DelayHeader), Value: []byte("60000")}}
	f.enqueue(keyed("x", "x1"), keyed("y", "y1"), keyed("x", "x2"), late, keyed("x", "x4"))
	f.want("in the order of the log", f.receive("m1", 4), "x1/1", "y1/1", "x2/1")
	f.want("the others wait", f.receive("m2", 3))
}

// letterBox collects dead letters.
type letterBox struct {
	mu   sync.Mutex
	fail error
	got  []string
	c    chan struct{}
}

func (l *letterBox) WriteDeadLetters(
	_ context.Context, topic string, _ metadata.TopicPartition, rs []batch.Record,
) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fail != nil {
		err := l.fail
		l.fail = nil
		return 0, err
	}
	for _, r := range rs {
		line := topic + " " + string(r.Value)
		for _, h := range r.Headers {
			if name, ours := strings.CutPrefix(string(h.Key), "__dlq.errors."); ours && name != "timestamp" && name != "origin" {
				line += " " + name + "=" + string(h.Value)
			}
		}
		l.got = append(l.got, line)
		l.c <- struct{}{}
	}
	return len(rs), nil
}

func TestShareDeadLetters(t *testing.T) {
	box := &letterBox{c: make(chan struct{}, 10), fail: errors.New("the first attempt fails")}
	f := newQueue(t, nil, map[string]string{
		"errors.deadletterqueue.topic.name": "dead", "share.delivery.count.limit": "2",
	})
	f.manager.DeadLetters = box
	f.enqueue(value("poison"), value("bad"), value("good"))
	f.want("first", f.receive("m", 9), "poison/1", "bad/1", "good/1")
	f.must(f.acknowledge("m", share.Reject, 1, 1))
	f.must(f.acknowledge("m", share.Release, 0, 0))
	f.must(f.acknowledge("m", share.Accept, 2, 2))
	f.want("again", f.receive("m", 9), "poison/2")
	f.must(f.acknowledge("m", share.Release, 0, 0))
	<-box.c
	<-box.c
	slices.Sort(box.got)
	f.want("dead letters", box.got,
		"dead bad topic=t partition=0 offset=1 group=workers delivery.count=1 message=rejected",
		"dead poison topic=t partition=0 offset=0 group=workers delivery.count=2 message=delivery count limit reached")
	f.want("they are not delivered again", f.receive("m", 9))
	f.wantStart(3)
}

// wantStart waits until the group has decided about all records below an offset.
func (f *fixture) wantStart(want log.Offset) {
	f.t.Helper()
	var s delivery.Progress
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		var err error
		if s, err = f.partition().Delivery().Progress(group, 0); err != nil {
			f.t.Fatal(err)
		}
		if s.Start == want {
			return
		}
	}
	f.t.Fatalf("the group starts at %d, not %d: %+v", s.Start, want, s)
}

func TestQueueIsReclaimed(t *testing.T) {
	f := newQueue(t, map[string]string{"segment.bytes": "1048576"}, map[string]string{"share.partition.max.record.locks": "100000"})
	p := f.partition()
	big := strings.Repeat("x", 10_000)
	for range 500 {
		f.enqueue(value(big))
	}
	full := p.Size()
	if full < 5_000_000 {
		t.Fatalf("%d bytes", full)
	}
	for {
		got := f.receive("m", 100)
		if len(got) == 0 {
			break
		}
	}
	f.must(f.acknowledge("m", share.Accept, 0, 249))
	f.reclaim(NothingNeeded)
	f.wantLogStart(250)
	f.must(f.acknowledge("m", share.Accept, 250, 499))
	f.reclaim(300) // a consumer group has committed offset 300
	f.wantLogStart(300)
	f.reclaim(NothingNeeded)
	f.wantLogStart(500)
	f.must(p.sweep(f.clock(), 1<<30))
	if left := p.Size(); left > 1000 {
		t.Errorf("%d of %d bytes are left", left, full)
	}
	f.restart()
	f.enqueue(value("next"), value(big[:5000]))
	f.want("it goes on", f.receive("m", 1), "next/1")
	f.receive("m", 1)
	f.must(f.acknowledge("m", share.Accept, 500, 501))
	f.reclaim(NothingNeeded)
	f.wantLogStart(502)
	f.must(f.partition().sweep(f.clock(), 1<<30)) // the first sweep may not be enough
	f.must(f.partition().sweep(f.clock(), 1<<30))
	if left := f.partition().Size(); left > 1000 {
		t.Errorf("%d bytes are left at rest", left)
	}
}

// reclaim deletes the records that no group needs. floor is the lowest committed offset of a
// consumer group.
func (f *fixture) reclaim(committed log.Offset) {
	f.t.Helper()
	if r, ok := f.partition().Reclaimable(); ok {
		f.partition().ReclaimQueue(r, committed)
	}
}

func (f *fixture) wantLogStart(want log.Offset) {
	f.t.Helper()
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		if start, _, _ := f.partition().Offsets(); start == want {
			return
		}
	}
	start, _, _ := f.partition().Offsets()
	f.t.Fatalf("the log starts at %d, not %d", start, want)
}

func TestQueueWaitsForItsGroups(t *testing.T) {
	f := newFixture(t, map[string]string{"cleanup.policy": "ack"})
	f.enqueue(value("a"), value("b"))
	f.reclaim(NothingNeeded)
	f.initialize() // the new group starts at the earliest record
	f.must(f.partition().ShareInitialize(t.Context(), "others", share.Epoch{}))
	f.want("nothing was deleted", f.receive("m", 9), "a/1", "b/1")
	f.must(f.acknowledge("m", share.Accept, 0, 1))
	f.reclaim(NothingNeeded)
	f.enqueue(value("c")) // it is committed after a log start that was proposed, if any
	if start, _, _ := f.partition().Offsets(); start != 0 {
		t.Errorf("the other group lost records: the log starts at %d", start)
	}
	f.must(f.partition().Delivery().Delete(t.Context(), "others", share.Epoch{}))
	f.reclaim(NothingNeeded)
	f.wantLogStart(2)
	if _, err := f.partition().Delivery().Progress("others", 0); !errors.Is(err, kerr.GroupIDNotFound) {
		t.Errorf("a deleted group: %v", err)
	}
}

// Consumer groups are asked for their offsets between Reclaimable and ReclaimQueue. A consumer
// group that joins in between is not in the response, but must still get all records that are
// produced from then on.
func TestQueueKeepsWhatCameMeanwhile(t *testing.T) {
	f := newQueue(t, nil, nil)
	f.enqueue(value("a"))
	f.want("first", f.receive("m", 1), "a/1")
	f.must(f.acknowledge("m", share.Accept, 0, 0))
	r, ok := f.partition().Reclaimable()
	if !ok {
		t.Fatal("nothing to reclaim")
	}
	f.enqueue(value("b")) // a consumer group that has just joined must get this one
	f.want("second", f.receive("m", 1), "b/1")
	f.must(f.acknowledge("m", share.Accept, 1, 1))
	f.partition().ReclaimQueue(r, NothingNeeded)
	f.wantLogStart(1)
	r, _ = f.partition().Reclaimable()
	f.restart() // a new term
	f.partition().ReclaimQueue(r, NothingNeeded)
	f.enqueue(value("c")) // it is committed after a log start that was proposed, if any
	if start, _, _ := f.partition().Offsets(); start != 1 {
		t.Errorf("a log start of an earlier term took effect: the log starts at %d", start)
	}
}

func TestQueueKeepsWhatItHadWithoutGroups(t *testing.T) {
	f := newFixture(t, map[string]string{"cleanup.policy": "ack"})
	f.enqueue(value("a"))
	r, ok := f.partition().Reclaimable()
	if !ok {
		t.Fatal("a consumer group may have done with it")
	}
	f.initialize()
	f.partition().ReclaimQueue(r, NothingNeeded)
	f.must(f.partition().Delivery().Delete(t.Context(), group, share.Epoch{}))
	f.partition().ReclaimQueue(r, NothingNeeded)
	f.initialize()
	f.want("it waits for its workers", f.receive("m", 9), "a/1")
}

func TestQueueExpires(t *testing.T) {
	box := &letterBox{c: make(chan struct{}, 10)}
	f := newQueue(t, map[string]string{"cleanup.policy": "ack,delete", "retention.ms": "60000"},
		map[string]string{"errors.deadletterqueue.topic.name": "dead"})
	f.manager.DeadLetters = box
	f.enqueue(value("held"), value("waiting"))
	f.want("first", f.receive("m", 1), "held/1")
	f.advance(2 * time.Minute)
	f.enqueue(value("fresh"))
	f.partition().ExpireQueue()
	<-box.c
	<-box.c
	f.wantStart(2)
	f.partition().ExpireQueue()
	f.wantLogStart(2)
	f.want("what is left", f.receive("m", 9), "fresh/1")
	f.want("dead letters", box.got,
		"dead held topic=t partition=0 offset=0 group=workers delivery.count=1 message=expired",
		"dead waiting topic=t partition=0 offset=1 group=workers delivery.count=0 message=expired")
}

func TestShareReset(t *testing.T) {
	f := newQueue(t, nil, nil)
	f.enqueue(value("a"), value("b"), value("c"))
	f.want("first", f.receive("m", 9), "a/1", "b/1", "c/1")
	f.must(f.partition().ShareReset(t.Context(), group, share.Epoch{}, 1))
	f.want("from the new start", f.receive("m", 9), "b/1", "c/1")
	f.must(f.partition().ShareReset(t.Context(), group, share.Epoch{}, LatestTimestamp))
	f.want("nothing", f.receive("m", 9))
	for _, out := range []log.Offset{4, -3} {
		if err := f.partition().ShareReset(t.Context(), group, share.Epoch{}, out); !errors.Is(err, kerr.OffsetOutOfRange) {
			t.Errorf("at %d: %v", out, err)
		}
	}
	_, err := f.partition().DeleteRecords(t.Context(), 2)
	f.must(err)
	f.must(f.partition().ShareReset(t.Context(), group, share.Epoch{}, 1)) // below the log start
	f.want("from the log start", f.receive("m", 9), "c/1")
}

func TestShareSpreads(t *testing.T) {
	f := newQueue(t, nil, nil)
	p := f.partition()
	for range 10 {
		w := newWaitingFetch(1)
		p.Delivery().Watch(w, group)
		defer p.Delivery().Unwatch(w, group, true)
	}
	for range 100 {
		f.enqueue(value("v"))
	}
	for i := range 10 {
		if n := len(f.receive(fmt.Sprint("m", i), 500)); n == 0 || n > 10+i {
			t.Errorf("member %d of 10 got %d of 100 records", i, n)
		}
	}
}
