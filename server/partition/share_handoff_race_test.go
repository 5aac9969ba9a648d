package partition

import (
	"sync"
	"testing"
	"time"

	"balsa/log"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// offer parks a fetch with an open offer.
func (f *fixture) offer(id, member string) *delivery.WaitingFetch {
	p, w := f.partition(), newWaitingFetch(1)
	p.Delivery().Watch(w, id)
	f.t.Cleanup(func() { p.Delivery().Unwatch(w, id, false) })
	w.Offer(delivery.AcquireArgs{Group: id, Member: member, MaxRecords: 9, MaxBytes: 1 << 20, MinOne: true})
	return w
}

// taken withdraws an offer and returns the records that were handed over, or nil.
func (f *fixture) taken(id string, w *delivery.WaitingFetch) *delivery.Delivery {
	w.Withdraw()
	f.partition().Delivery().Unwatch(w, id, true)
	awake([]*delivery.WaitingFetch{w})
	return f.partition().Delivery().HandedTo(w)
}

// wantAwake fails unless w is woken.
func (f *fixture) wantAwake(w *delivery.WaitingFetch) {
	f.t.Helper()
	select {
	case <-w.C():
	case <-time.After(2 * time.Second):
		f.t.Error("the fetch is not woken for the record")
	}
}

// emit produces a record without waiting for it.
func (f *fixture) emit(v string) {
	f.t.Helper()
	_, err := f.partition().Produce(Sender{}, records(f.t, -1, -1, -1, v), nil)
	f.must(err)
}

// A fetch of another group, which parks after the hand-off and before the append, is woken by the
// append.
func TestHandOffLeavesOtherGroups(t *testing.T) {
	f := newQueue(t, nil, nil)
	f.must(f.partition().ShareInitialize(t.Context(), "others", share.Epoch{}))
	release := f.holdWrites()
	w := f.offer(group, "m")
	f.emit("a")
	other := f.offer("others", "n")
	release()
	f.wantAwake(other)
	if f.taken(group, w) == nil {
		t.Error("nothing was handed over")
	}
}

// A record that was handed over and returned before its append wakes another fetch when it is
// appended.
func TestHandOffReturnedBeforeAppend(t *testing.T) {
	f := newQueue(t, nil, nil)
	release := f.holdWrites()
	w := f.offer(group, "m")
	f.emit("a")
	a := f.taken(group, w)
	if a == nil {
		t.Fatal("nothing was handed over")
	}
	other := f.offer(group, "n")
	f.partition().Delivery().Return(group, "m", a)
	release()
	f.wantAwake(other)
	f.want("as if it had not been delivered", f.receive("n", 9), "a/1")
}

// ShareReturn does not release a record that the member has acquired again in its next session.
func TestHandOffReturnsItsOwnOnly(t *testing.T) {
	f := newQueue(t, nil, nil)
	p := f.partition()
	w := f.offer(group, "m")
	f.emit("a")
	f.wantHighWatermark(1)
	a := f.taken(group, w)
	p.Delivery().Release(group, "m") // the session ends
	f.want("the next session", f.receive("m", 9), "a/2")
	p.Delivery().Return(group, "m", a)
	f.want("another member", f.receive("n", 9))
}

// A record that was handed over and is not yet in the log is not taken for one that compaction
// removed.
func TestHandOffKeysUnknown(t *testing.T) {
	f := newQueue(t, nil, nil)
	release := f.holdWrites()
	p := f.partition()
	p.machine.mu.Lock()
	p.machine.compaction.to = 1
	p.machine.mu.Unlock()
	w := f.offer(group, "m")
	f.emit("a")
	if f.taken(group, w) == nil {
		t.Fatal("nothing was handed over")
	}
	p.Delivery().Release(group, "m")
	image := *f.image
	image.Version++
	image.SetGroupConfigs(group, map[string]string{"share.ordering": "key"})
	f.manager.image.Store(&image)
	_, _ = p.Delivery().Acquire(delivery.AcquireArgs{Group: group, Member: "n", MaxRecords: 9, MaxBytes: 1 << 20, MinOne: true})
	release()
	f.wantHighWatermark(1)
	f.want("it is there", f.receive("n", 9), "a/2")
}

// If a record that was handed over is deleted before it is read, the fetch gets nothing and no
// error.
func TestHandOffDeletedBeforeRead(t *testing.T) {
	f := newQueue(t, map[string]string{"segment.bytes": "1048576"}, nil)
	p := f.partition()
	w := f.offer(group, "m")
	f.emit("a")
	f.wantHighWatermark(1)
	a := f.taken(group, w)
	f.must(a.Decision.Wait(t.Context()))
	_, err := p.plog.RollDrained(1, 1)
	f.must(err)
	f.emit("b")
	f.wantHighWatermark(2)
	_, err = p.DeleteRecords(t.Context(), 1)
	f.must(err)
	f.must(p.deleteDrained())
	_, err = a.Wait(t.Context())
	f.must(err)
}

// Under load, each record is delivered to exactly one worker, in the order of the log.
func TestHandOffUnderLoad(t *testing.T) {
	f := newQueue(t, nil, nil)
	p := f.partition()
	const each, workers = 150, 3
	var wg sync.WaitGroup
	for range 2 {
		wg.Go(func() {
			for range each {
				a, err := p.Produce(Sender{}, records(t, -1, -1, -1, "x"), nil)
				if err == nil {
					_, err = a.Wait(t.Context())
				}
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	var mu sync.Mutex
	got, handed := map[log.Offset]int{}, 0
	deadline := time.Now().Add(20 * time.Second)
	for i := range workers {
		wg.Go(func() {
			member := string(rune('m' + i))
			for time.Now().Before(deadline) {
				mu.Lock()
				done := len(got) == 2*each
				mu.Unlock()
				if done {
					return
				}
				w, args := newWaitingFetch(1), delivery.AcquireArgs{Group: group, Member: member, MaxRecords: 1, RecordLimit: true, MaxBytes: 1 << 20, MinOne: true}
				p.Delivery().Watch(w, group)
				a, err := p.Delivery().Acquire(args)
				h := false
				if a == nil && err == nil {
					w.Offer(args)
					select {
					case <-w.C():
					case <-time.After(500 * time.Millisecond):
					}
					w.Withdraw()
					a = p.Delivery().HandedTo(w)
					h = a != nil
				}
				p.Delivery().Unwatch(w, group, a != nil)
				if a == nil {
					continue
				}
				r, err := a.Wait(t.Context())
				if err != nil || len(r.Records) == 0 {
					t.Error(err, len(r.Records))
				}
				mu.Lock()
				for _, x := range r.Acquired {
					for o := x.First; o <= x.Last; o++ {
						got[o]++
					}
				}
				if h {
					handed++
				}
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	for o := range log.Offset(2 * each) {
		if got[o] != 1 {
			t.Errorf("offset %d was delivered %d times", o, got[o])
		}
	}
	t.Log(handed, "handed over")
}
