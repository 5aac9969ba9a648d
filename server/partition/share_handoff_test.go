package partition

import (
	"fmt"
	"testing"

	"balsa/log/batch"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// offerSome parks a fetch with an open offer. more may change the request.
func (f *fixture) offerSome(member string, more func(*delivery.AcquireArgs)) *delivery.WaitingFetch {
	f.t.Helper()
	p := f.partition()
	w := newWaitingFetch(1)
	p.Delivery().Watch(w, group)
	f.t.Cleanup(func() { p.Delivery().Unwatch(w, group, false) })
	a := delivery.AcquireArgs{Group: group, Member: member, MaxRecords: 9, MaxBytes: 1 << 20, MinOne: true}
	if more != nil {
		more(&a)
	}
	w.Offer(a)
	return w
}

// handed withdraws an offer. It returns the offsets that were handed over, with their delivery
// counts.
func (f *fixture) handed(w *delivery.WaitingFetch) string {
	f.t.Helper()
	w.Withdraw()
	a := f.partition().Delivery().HandedTo(w)
	if a == nil {
		return ""
	}
	got, err := a.Wait(f.t.Context())
	f.must(err)
	out := ""
	for _, r := range got.Acquired {
		out += fmt.Sprintf("%d-%d/%d ", r.First, r.Last, r.DeliveryCount)
	}
	h, err := batch.ParseHeader(got.Records)
	f.must(err)
	if n, size := a.Taken(); int(h.Length) != size || size != len(got.Records) || n == 0 || h.BaseOffset != got.Acquired[0].First {
		f.t.Errorf("Taken returns %d records and %d bytes; the batch has %d bytes, at offset %d", n, size, h.Length, h.BaseOffset)
	}
	return out
}

// A parked fetch gets a new record in the same round of replication that commits the record and the
// fetch's acknowledgements. No other fetch is woken.
func TestHandOff(t *testing.T) {
	f := newQueue(t, nil, nil)
	p := f.partition()
	ws := park(t, p, 20, 1)
	f.enqueue(value("first"))
	f.want("it is looked for", f.receive("m", 1), "first/1")
	awake(ws)
	before := p.plog.LastIndex()
	kept := f.acknowledgeLater("m", share.Accept, 0, 0)
	w := f.offerSome("m", nil)
	f.enqueue(value("second"))
	<-w.C()
	if got := f.handed(w); got != "1-1/1 " {
		t.Errorf("handed over: %q", got)
	}
	f.must(kept.Wait(t.Context()))
	if n := p.plog.LastIndex() - before; n != 3 {
		t.Errorf("%d entries, want the record, the acknowledgement and the delivery", n)
	}
	if n := len(awake(ws)); n != 0 {
		t.Errorf("%d others were woken", n)
	}
	f.must(f.acknowledge("m", share.Accept, 1, 1))
	if start := f.shareStart(); start != 2 {
		t.Errorf("the share partition starts at %d", start)
	}
	f.enqueue(value("third")) // no offer is open
	if n := len(awake(append(ws, w))); n != 1 {
		t.Errorf("%d were woken, want 1", n)
	}
}

// Batches that need a closer look are not handed over. They wake a fetch, which calls ShareAcquire.
func TestHandOffOfSimpleBatchesOnly(t *testing.T) {
	plain := func(f *fixture) { f.enqueue(value("v")) }
	for name, test := range map[string]struct {
		configs map[string]string
		prepare func(f *fixture)
		offer   func(*delivery.AcquireArgs)
		produce func(f *fixture)
		woken   int
	}{
		"something older is there": {prepare: plain, produce: plain, woken: 1},
		"key order":                {configs: map[string]string{"share.ordering": "key"}, produce: plain, woken: 1},
		"read committed":           {configs: map[string]string{"share.isolation.level": "read_committed"}, produce: plain, woken: 1},
		"too little":               {offer: func(a *delivery.AcquireArgs) { a.MinBytes = 1000 }, produce: plain, woken: 1},
		"too much":                 {offer: func(a *delivery.AcquireArgs) { a.MinOne, a.MaxBytes = false, 10 }, produce: plain, woken: 1},
		"no memory": {
			offer: func(a *delivery.AcquireArgs) {
				m := delivery.NewMemory(10)
				other := m.Claim()
				other.Grow(10)
				a.Memory = m.Claim()
			},
			produce: plain, woken: 1,
		},
		"delayed": {
			produce: func(f *fixture) {
				v := value("v")
				v.Headers = []batch.RecordHeader{{Key: []byte(delivery.DelayHeader), Value: []byte("1000")}}
				f.enqueue(v)
			},
			woken: 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newQueue(t, nil, test.configs)
			if test.prepare != nil {
				test.prepare(f)
			}
			w := f.offerSome("m", test.offer)
			test.produce(f)
			if n := len(awake([]*delivery.WaitingFetch{w})); n != test.woken {
				t.Errorf("%d were woken, want %d", n, test.woken)
			}
			if got := f.handed(w); got != "" {
				t.Errorf("handed over: %q", got)
			}
		})
	}
}

// While several fetches wait, each gets a part of a batch.
func TestHandOffOfAPart(t *testing.T) {
	f := newQueue(t, nil, nil)
	others := park(t, f.partition(), 3, 1)
	w := f.offerSome("m", nil)
	f.enqueueBatch(value("a"), value("b"), value("c"), value("d"), value("e"), value("f"), value("g"), value("h"))
	if got := f.handed(w); got != "0-1/1 " {
		t.Errorf("handed over: %q", got)
	}
	<-w.C()
	if n := len(awake(others)); n != 1 {
		t.Errorf("%d were woken for the rest, want 1", n)
	}
	f.want("the rest", f.receive("n", 99), "c/1")
}

// Each share group gets the record.
func TestHandOffToSeveralGroups(t *testing.T) {
	f := newQueue(t, nil, nil)
	p := f.partition()
	f.must(p.ShareInitialize(t.Context(), "others", share.Epoch{}))
	w := f.offerSome("m", nil)
	parked := newWaitingFetch(1)
	p.Delivery().Watch(parked, "others")
	t.Cleanup(func() { p.Delivery().Unwatch(parked, "others", false) })
	f.enqueue(value("a"))
	if got := f.handed(w); got != "0-0/1 " {
		t.Errorf("handed over: %q", got)
	}
	if n := len(awake([]*delivery.WaitingFetch{parked})); n != 1 {
		t.Error("the other group was not woken")
	}
}

// The offset of a batch is known when it is proposed.
func TestAssignOffsets(t *testing.T) {
	f := newFixture(t, nil)
	check := func(what string) {
		t.Helper()
		p := f.partition()
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.next != p.plog.NextOffset() {
			t.Errorf("%s: the next record is expected at %d, the log ends at %d", what, p.next, p.plog.NextOffset())
		}
	}
	produce := func(b batch.Batch) {
		t.Helper()
		a, err := f.partition().Produce(Sender{}, b, nil)
		f.must(err)
		_, err = a.Wait(t.Context())
		f.must(err)
	}
	for term := range int64(2) {
		produce(records(t, -1, -1, -1, "a", "b"))
		check("two records")
		for range 2 { // the second time the batch is already committed
			produce(records(t, 7+term, 0, 0, "c", "d", "e"))
			check("a duplicate")
		}
		m := Marker{ProducerID: 7 + term, ProducerEpoch: 1}
		a, err := f.partition().WriteMarker(m)
		f.must(err)
		_, err = a.Wait(t.Context())
		f.must(err)
		check("a marker")
		f.restart()
	}
}
