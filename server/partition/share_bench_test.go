package partition

import (
	"testing"

	"balsa/log/batch"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// BenchmarkShareGroup delivers batches of 100 records and accepts them, one batch at a time. Each
// record batch, delivery and acknowledgement is one entry in the log.
func BenchmarkShareGroup(b *testing.B) {
	f := newQueue(b, nil, nil)
	p := f.partition()
	values := make([]batch.Record, 100)
	for i := range values {
		values[i] = value("a message of some length")
	}
	for b.Loop() {
		f.enqueueBatch(values...)
		a, err := p.Delivery().Acquire(delivery.AcquireArgs{Group: group, Member: "m", MaxRecords: 1000, MaxBytes: 1 << 20, MinOne: true})
		f.must(err)
		got, err := a.Wait(b.Context())
		f.must(err)
		f.accept(got.Acquired)
	}
}

// accept acknowledges acquired records.
func (f *fixture) accept(acquired []share.Acquisition) {
	f.t.Helper()
	for _, r := range acquired {
		f.must(f.acknowledge("m", share.Accept, r.First, r.Last))
	}
}

// BenchmarkHandOff produces single records while a fetch waits for them.
func BenchmarkHandOff(b *testing.B) {
	f := newQueue(b, nil, nil)
	p := f.partition()
	for b.Loop() {
		w := newWaitingFetch(1)
		p.Delivery().Watch(w, group)
		w.Offer(delivery.AcquireArgs{Group: group, Member: "m", MaxRecords: 1, MaxBytes: 1 << 20, MinOne: true})
		f.enqueueBatch(value("a message of some length"))
		<-w.C()
		w.Withdraw()
		a := p.Delivery().HandedTo(w)
		p.Delivery().Unwatch(w, group, true)
		got, err := a.Wait(b.Context())
		f.must(err)
		f.accept(got.Acquired)
	}
}
