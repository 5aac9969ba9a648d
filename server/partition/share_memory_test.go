package partition

import (
	"testing"

	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// An acquisition takes only as many records as there is memory for.
func TestShareAcquireInBoundedMemory(t *testing.T) {
	f := newQueue(t, nil, nil)
	value := func(s string) []byte { return append(make([]byte, 40<<10), s...) } // each read returns one record
	for _, s := range []string{"a", "b", "c"} {
		r := keyed("", s)
		r.Key, r.Value = nil, value(s)
		f.enqueue(r)
	}
	m := delivery.NewMemory(100 << 10)
	acquire := func(member string, memory *delivery.Claim) int {
		t.Helper()
		a, err := f.partition().Delivery().Acquire(delivery.AcquireArgs{
			Group: group, Member: member, MaxRecords: 9, MaxBytes: 1 << 20, MinOne: true, Memory: memory,
		})
		f.must(err)
		if a == nil {
			return 0
		}
		_, err = a.Wait(t.Context())
		f.must(err)
		n, _ := a.Taken()
		return n
	}
	one, two := m.Claim(), m.Claim()
	if n := acquire("m1", one); n != 2 {
		t.Fatalf("%d records in memory for two", n)
	}
	one.ReleaseUnused()
	if n := acquire("m2", two); n != 0 {
		t.Fatalf("%d records in memory for none", n)
	}
	granted := two.Queue()
	f.must(f.acknowledge("m1", share.Accept, 0, 1)) // needs no memory
	one.Release()
	select {
	case <-granted:
	default:
		t.Fatal("there is memory again")
	}
	if n := acquire("m2", two); n != 1 {
		t.Fatalf("%d records, want the third", n)
	}
	two.Release()
	if !m.Claim().Grow(100 << 10) {
		t.Error("some memory is still held")
	}
}
