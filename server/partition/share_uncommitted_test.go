package partition

import (
	"context"
	"sync"
	"testing"
	"time"

	"balsa/log"
	"balsa/log/vfs"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// hold restarts the node and then blocks operations of one kind on segment files, until release is
// called or the test ends.
func (f *fixture) hold(kind vfs.OpKind) (release func()) {
	f.t.Helper()
	f.stop()
	faults := vfs.NewFault(f.fs, nil)
	f.fs = faults
	f.start()
	f.partition()
	held := make(chan struct{})
	release = sync.OnceFunc(func() { close(held) })
	f.t.Cleanup(release)
	faults.Inject(vfs.Hold(held, kind).On("*.log"))
	return release
}

// holdCommits blocks fsyncs, and so commits, until release is called or the test ends.
func (f *fixture) holdCommits() (release func()) { return f.hold(vfs.OpSync) }

// holdWrites blocks appends until release is called or the test ends.
func (f *fixture) holdWrites() (release func()) { return f.hold(vfs.OpWrite) }

// write produces records and returns when they are in the leader's log. They may not be committed.
func (f *fixture) write(values ...string) {
	f.t.Helper()
	p := f.partition()
	end := p.plog.NextOffset() + log.Offset(len(values))
	_, err := p.Produce(Sender{}, records(f.t, -1, -1, -1, values...), nil)
	f.must(err)
	for deadline := time.Now().Add(20 * time.Second); p.plog.NextOffset() < end && time.Now().Before(deadline); {
		time.Sleep(time.Millisecond)
	}
}

// acquire is receive without waiting for the commit.
func (f *fixture) acquire(member string, want int) {
	f.t.Helper()
	a, err := f.partition().Delivery().Acquire(delivery.AcquireArgs{Group: group, Member: member, MaxRecords: 9, MaxBytes: 1 << 20, MinOne: true})
	f.must(err)
	n := 0
	if a != nil {
		n, _ = a.Taken()
	}
	if n != want {
		f.t.Fatalf("%d records acquired, want %d", n, want)
	}
}

// The dead letter of a record that is not committed is written after the record's commit.
func TestShareDeadLetterOfUncommitted(t *testing.T) {
	box := &letterBox{c: make(chan struct{}, 10)}
	f := newQueue(t, nil, map[string]string{
		"errors.deadletterqueue.topic.name": "dead", "share.delivery.count.limit": "1",
	})
	release := f.holdCommits()
	p := f.partition()
	f.manager.DeadLetters = box
	f.write("a")
	f.acquire("m", 1)
	p.Delivery().Release(group, "m") // as if its connection broke
	select {
	case <-box.c:
		t.Error("the dead letter is there before its record is committed")
	case <-time.After(50 * time.Millisecond): // any time passes if the code is right
	}
	release()
	f.wantHighWatermark(1)
	p.Delivery().Tick()
	f.wantStart(1)
	if len(box.got) != 1 {
		t.Errorf("dead letters: %q", box.got)
	}
}

func (f *fixture) wantHighWatermark(want log.Offset) {
	f.t.Helper()
	p := f.partition()
	for deadline := time.Now().Add(20 * time.Second); p.highWatermark() < want && time.Now().Before(deadline); {
		time.Sleep(time.Millisecond)
	}
}

// A group that switches to key order learns the keys of all records in its window, even of
// uncommitted ones.
func TestShareKeysOfUncommitted(t *testing.T) {
	for name, compacted := range map[string]log.Offset{"a hole is an error": 0, "a hole may be of compaction": 1} {
		t.Run(name, func(t *testing.T) {
			f := newQueue(t, nil, nil)
			f.holdCommits()
			p := f.partition()
			p.machine.mu.Lock()
			p.machine.compaction.to = compacted
			p.machine.mu.Unlock()
			f.write("a")
			f.acquire("m", 1)
			p.Delivery().Release(group, "m")
			image := *f.image
			image.Version++
			image.SetGroupConfigs(group, map[string]string{"share.ordering": "key"})
			f.manager.image.Store(&image)
			f.acquire("n", 1)
		})
	}
}

// A repeated acknowledgement succeeds only when the first one is committed.
func TestShareAcknowledgesTwice(t *testing.T) {
	for name, keep := range map[string]bool{"in flight": false, "deferred": true} {
		t.Run(name, func(t *testing.T) {
			f := newQueue(t, nil, nil)
			f.enqueue(value("a"))
			f.want("first", f.receive("m", 1), "a/1")
			release := f.holdCommits()
			var second *delivery.Decision
			for _, k := range []bool{keep, false} {
				var err error
				second, err = f.partition().Delivery().Acknowledge(delivery.AcknowledgeArgs{
					Group: group, Member: "m", Acks: []share.Ack{{Types: []share.AckType{share.Accept}}}, Keep: k,
				})
				f.must(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond) // any time passes if the code is right
			defer cancel()
			if err := second.Wait(ctx); err == nil {
				t.Error("acknowledged before the decision is committed")
			}
			release()
			f.must(second.Wait(t.Context()))
		})
	}
}
