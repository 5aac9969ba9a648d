package partition

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/wire"
	"balsa/log/batch"
	"balsa/server/metadata"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// stuckBox takes no dead letters.
type stuckBox struct{}

func (stuckBox) WriteDeadLetters(
	ctx context.Context, _ string, _ metadata.TopicPartition, _ []batch.Record,
) (int, error) {
	<-ctx.Done()
	return 0, ctx.Err()
}

// newTimedQueue returns a queue whose clock can be set, and whose dead letters are never written.
// Its locks last 10 minutes, its time to live is 3 minutes, and its deduplication window 2 minutes.
func newTimedQueue(t *testing.T) *fixture {
	f := newQueue(t, map[string]string{
		"cleanup.policy": "ack,delete", "retention.ms": "180000", "retention.bytes": "1", "segment.bytes": "1048576",
		"queue.deduplication": "id", "queue.deduplication.window.ms": "120000",
	}, map[string]string{"errors.deadletterqueue.topic.name": "dead", "share.record.lock.duration.ms": "600000"})
	f.manager.DeadLetters = stuckBox{}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.now = time.Now() // with a monotonic reading
	return f
}

// setClock moves the wall time, but not the monotonic one. Package time has no way to do that.
func (f *fixture) setClock(by time.Duration) {
	f.partition().Delivery().Tick() // the replica has seen the time before
	f.mu.Lock()
	defer f.mu.Unlock()
	f.now = f.now.Add(by)
	(*[2]int64)(unsafe.Pointer(&f.now))[1] -= int64(by)
}

// firstState does the housekeeping of a queue, and returns the replicated state of its first
// message.
func (f *fixture) firstState() string {
	f.t.Helper()
	for range 2 {
		f.partition().Delivery().Tick()
		f.partition().ExpireQueue()
		f.enqueue(value("commits the proposals before it"))
	}
	if start, _, _ := f.partition().Offsets(); start > 0 {
		return "deleted"
	}
	d := wire.Decoder{B: deliveryState(f.partition())}
	d.Uvarint()
	d.Str()
	window, _, err := share.Decode(d.B)
	f.must(err)
	progress, err := f.partition().Delivery().Progress(group, 0)
	f.must(err)
	switch r, tracked := window.At(0); {
	case window.Start() > 0:
		return "done"
	case tracked && r.State == share.Acquired:
		return "held"
	case tracked && r.State == share.Archiving:
		return r.Reason.String()
	case progress.Delayed > 0:
		return "delayed"
	}
	return "waiting"
}

// Every rule of time against every state of a message. Delays last 10 minutes.
func TestRulesOfTime(t *testing.T) {
	send := func(f *fixture, header string, ms int64) {
		r := message("id", "job")
		r.Headers = append(r.Headers, batch.RecordHeader{Key: []byte(header), Value: strconv.AppendInt(nil, ms, 10)})
		f.enqueue(r)
	}
	hold := func(f *fixture) { send(f, "none", 0); f.want("received", f.receive("m", 1), "job/1") }
	states := []struct {
		name  string
		reach func(f *fixture)
	}{
		{"waiting", func(f *fixture) { send(f, "none", 0) }},
		{"delayed and unread", func(f *fixture) { send(f, delivery.DelayHeader, 600_000) }},
		{"delayed", func(f *fixture) { send(f, delivery.DelayHeader, 600_000); f.receive("m", 1) }},
		{"dated", func(f *fixture) { send(f, delivery.DeliverAtHeader, f.clock().UnixMilli()+600_000); f.receive("m", 1) }},
		{"in flight", hold},
		{"released", func(f *fixture) {
			hold(f)
			d, err := f.partition().Delivery().Acknowledge(delivery.AcknowledgeArgs{
				Group: group, Member: "m", Delay: 10 * time.Minute, Acks: []share.Ack{{Types: []share.AckType{share.Release}}},
			})
			f.must(err)
			f.must(d.Wait(f.t.Context()))
		}},
		{"being dead-lettered", func(f *fixture) { hold(f); f.must(f.acknowledge("m", share.Reject, 0, 0)) }},
		{"in flight at a new leader", func(f *fixture) { hold(f); f.restart(); f.manager.DeadLetters = stuckBox{} }},
	}
	pass := func(d time.Duration) func(*fixture) { return func(f *fixture) { f.advance(d) } }
	fill := func(f *fixture) {
		f.enqueue(value(strings.Repeat("x", 700_000)), value(strings.Repeat("x", 700_000)))
	}
	for _, rule := range []struct {
		name     string
		apply    func(f *fixture)
		want     string // for each state
		repeated bool   // the deduplication window is still open
	}{
		{"the window ends", pass(150 * time.Second), "waiting delayed delayed delayed held delayed rejected held", false},
		{"the time to live ends", pass(4 * time.Minute), "expired delayed delayed delayed held expired rejected held", false},
		{"the queue is too large", fill, "expired expired expired expired held expired rejected held", true},
		{"locks and delays end", pass(11 * time.Minute), "expired waiting waiting waiting expired expired rejected expired", false},
		{"the clock is set forwards", func(f *fixture) { f.setClock(11 * time.Minute) }, "waiting delayed delayed waiting held delayed rejected held", true},
		{"the clock is set back, then locks and delays end", func(f *fixture) {
			f.setClock(-time.Hour)
			f.firstState()
			f.acquireNone()
			f.advance(11 * time.Minute)
		}, "waiting waiting waiting delayed waiting waiting rejected waiting", false},
	} {
		for i, state := range states {
			t.Run(rule.name+"/"+state.name, func(t *testing.T) {
				f, want := newTimedQueue(t), strings.Fields(rule.want)[i]
				state.reach(f)
				f.sendOnce(nil, message("id", "job")) // a new leader reads the ids
				rule.apply(f)
				if got := f.firstState(); got != want {
					t.Errorf("the message is %s, want %s", got, want)
				}
				if repeated := f.sendOnce(nil, message("id", "job")) == 0; repeated != rule.repeated {
					t.Errorf("its duplicate is recognised: %v", repeated)
				}
				if err := f.acknowledge("m", share.Accept, 0, 0); (err == nil) != (want == "held") {
					t.Errorf("acknowledgement of a message that is %s: %v", want, err)
				}
			})
		}
	}
}

// acquireNone makes the group read its first batch. It releases the records that it acquires.
func (f *fixture) acquireNone() {
	f.t.Helper()
	d, err := f.partition().Delivery().Acquire(delivery.AcquireArgs{Group: group, Member: "other", MaxRecords: 1, MaxBytes: 1, MinOne: true})
	if f.must(err); d != nil {
		f.partition().Delivery().Return(group, "other", d)
	}
}

// A message that fails again and again is in flight nearly always. It must expire all the same, and
// a worker that comes too late must learn that.
func TestOverdueMessageExpiresWhenItIsGivenBack(t *testing.T) {
	f := newQueue(t, map[string]string{"cleanup.policy": "ack,delete", "retention.ms": "10000"}, nil)
	f.enqueue(value("a"), value("b"))
	f.want("first", f.receive("m", 9), "a/1", "b/1")
	f.advance(20 * time.Second)
	f.partition().ExpireQueue()
	f.must(f.acknowledge("m", share.Release, 0, 0))
	f.want("released", f.receive("m", 9))
	f.advance(20 * time.Second)
	f.want("after the lock", f.receive("m", 9))
	f.wantStart(2)
	if err := f.acknowledge("m", share.Accept, 1, 1); !errors.Is(err, kerr.InvalidRecordState) {
		t.Errorf("late acknowledgement: %v", err)
	}
}

// A node that was stopped cannot know how far its clock was set meanwhile.
func TestLocksOfAWrongClockAreBounded(t *testing.T) {
	f := newQueue(t, nil, nil)
	f.enqueue(value("a"))
	f.want("first", f.receive("m", 9), "a/1")
	f.advance(-365 * 24 * time.Hour)
	f.restart()
	f.want("locked", f.receive("m", 9))
	f.advance(12 * time.Hour)
	f.want("after the longest lock", f.receive("m", 9), "a/2")
}
