package partition

import (
	"context"
	"testing"
	"time"

	"balsa/log"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// acknowledgeLater acknowledges records like a fetch does: the decision is deferred.
func (f *fixture) acknowledgeLater(member string, typ share.AckType, first, last log.Offset) *delivery.Decision {
	f.t.Helper()
	c, err := f.partition().Delivery().Acknowledge(delivery.AcknowledgeArgs{
		Group: group, Member: member, Acks: []share.Ack{{First: first, Last: last, Types: []share.AckType{typ}}}, Keep: true,
	})
	f.must(err)
	return c
}

func (f *fixture) shareStart() log.Offset {
	f.t.Helper()
	s, err := f.partition().Delivery().Progress(group, 0)
	f.must(err)
	return s.Start
}

// The acknowledgements in a fetch and the records that it acquires are in one entry.
func TestShareAcknowledgementsGoWithAcquisitions(t *testing.T) {
	f := newQueue(t, nil, nil)
	f.enqueue(value("a"), value("b"), value("c"), value("d"))
	f.want("first", f.receive("m", 3), "a/1", "b/1", "c/1")
	before := f.partition().plog.LastIndex()
	a := f.acknowledgeLater("m", share.Accept, 0, 0)
	b := f.acknowledgeLater("m", share.Release, 1, 1)
	c := f.acknowledgeLater("m", share.Accept, 2, 2)
	f.want("what was released is there at once", f.receive("n", 9), "b/2", "d/1")
	if n := f.partition().plog.LastIndex() - before; n != 1 {
		t.Errorf("%d entries, want 1", n)
	}
	for _, change := range []*delivery.Decision{a, b, c} {
		f.must(change.Wait(t.Context()))
	}
	if start := f.shareStart(); start != 1 {
		t.Errorf("the share partition starts at %d", start)
	}
}

func TestShareDeferredDecisionIsReplicated(t *testing.T) {
	for name, await := range map[string]func(*fixture, *delivery.Decision){
		"when it is waited for": func(f *fixture, c *delivery.Decision) { f.must(c.Wait(t.Context())) },
		"after a while": func(f *fixture, _ *delivery.Decision) {
			for deadline := time.Now().Add(20 * time.Second); f.shareStart() == 0 && time.Now().Before(deadline); {
				time.Sleep(time.Millisecond) // a real timer
			}
		},
		"before a reset of the state": func(f *fixture, c *delivery.Decision) {
			f.must(f.partition().ShareReset(t.Context(), group, share.Epoch{}, 1))
			f.must(c.Wait(t.Context()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newQueue(t, nil, nil)
			f.enqueue(value("a"), value("b"))
			f.want("first", f.receive("m", 1), "a/1")
			await(f, f.acknowledgeLater("m", share.Accept, 0, 0))
			if start := f.shareStart(); start != 1 {
				t.Errorf("the share partition starts at %d", start)
			}
			f.restart()
			f.want("it is not forgotten", f.receive("m", 9), "b/1")
		})
	}
}

// A record can be acquired as soon as it is in the leader's log. The client gets it after both the
// record and its acquisition are committed.
func TestShareAcquiresBeforeCommit(t *testing.T) {
	f := newQueue(t, nil, nil)
	release := f.holdCommits()
	p := f.partition()
	a, err := p.Produce(Sender{}, records(t, -1, -1, -1, "x"), nil)
	f.must(err)
	var taken *delivery.Delivery
	for deadline := time.Now().Add(20 * time.Second); taken == nil && time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		taken, err = p.Delivery().Acquire(delivery.AcquireArgs{Group: group, Member: "m", MaxRecords: 9, MaxBytes: 1 << 20})
		f.must(err)
	}
	if n, _ := taken.Taken(); n != 1 || p.highWatermark() != 0 {
		t.Errorf("%d records acquired, the high watermark is %d", n, p.highWatermark())
	}
	early, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond) // any time passes if the code is right
	defer cancel()
	if _, err := taken.Wait(early); err == nil {
		t.Error("the client gets a record that is not durable")
	}
	release()
	got, err := taken.Wait(t.Context())
	f.must(err)
	if len(got.Acquired) != 1 || p.highWatermark() != 1 {
		t.Errorf("%+v, the high watermark is %d", got.Acquired, p.highWatermark())
	}
	_, err = a.Wait(t.Context())
	f.must(err)
}
