package partition

import (
	"fmt"
	"strings"
	"testing"

	"balsa/log/batch"
	"balsa/server/queue/delivery"
)

func newWaitingFetch(minBytes int64) *delivery.WaitingFetch {
	return delivery.NewWaitingFetch(make(chan struct{}, 1), minBytes)
}

// park parks count fetches of the group, each with a min.bytes of least.
func park(t *testing.T, p *Partition, count int, least int64) []*delivery.WaitingFetch {
	ws := make([]*delivery.WaitingFetch, count)
	for i := range ws {
		ws[i] = newWaitingFetch(least)
		p.Delivery().Watch(ws[i], group)
		t.Cleanup(func() { p.Delivery().Unwatch(ws[i], group, false) })
	}
	return ws
}

// awake returns the fetches that were woken since the last call.
func awake(ws []*delivery.WaitingFetch) (woken []*delivery.WaitingFetch) {
	for _, w := range ws {
		select {
		case <-w.C():
			woken = append(woken, w)
		default:
		}
	}
	return woken
}

// A new batch wakes one of many fetches. When that one is done and records remain, it wakes the
// next.
func TestShareWakesOne(t *testing.T) {
	f := newQueue(t, nil, nil)
	p := f.partition()
	ws := park(t, p, 50, 1)
	f.enqueueBatch(value("a"), value("b"), value("c"))
	for i := range 3 {
		woken := awake(ws)
		if len(woken) != 1 {
			t.Fatalf("%d fetches are awake for a batch of %d records", len(woken), 3-i)
		}
		p.Delivery().Unwatch(woken[0], group, false) // it looks again
		p.Delivery().Watch(woken[0], group)
		if again := awake(ws); len(again) != 0 {
			t.Errorf("%d more fetches are woken before the first is done", len(again))
		}
		if got := f.receive(fmt.Sprint("m", i), 9); len(got) != 1 {
			t.Errorf("it gets %q", got)
		}
		p.Delivery().Unwatch(woken[0], group, true)
	}
	if woken := awake(ws); len(woken) != 0 {
		t.Errorf("%d fetches are awake for nothing", len(woken))
	}
}

// If a fetch that was woken ends without acquiring the record, another one is woken.
func TestShareWakesAnother(t *testing.T) {
	f := newQueue(t, nil, nil)
	p := f.partition()
	ws := park(t, p, 3, 1)
	f.enqueue(value("a"))
	for range ws {
		woken := awake(ws)
		if len(woken) != 1 {
			t.Fatalf("%d fetches are awake", len(woken))
		}
		p.Delivery().Unwatch(woken[0], group, true)
	}
}

// Fetches with a larger min.bytes are not woken instead of one that takes any record.
func TestShareWakesForBytes(t *testing.T) {
	f := newQueue(t, nil, nil)
	p := f.partition()
	large, small := park(t, p, 5, 1000), park(t, p, 1, 1)
	f.enqueue(value("a"))
	if len(awake(large)) != 0 || len(awake(small)) != 1 {
		t.Error("a small record must wake only the fetch with min.bytes=1")
	}
	f.enqueue(batch.Record{Value: make([]byte, 1000)})
	if n := len(awake(large)); n != len(large) {
		t.Errorf("%d of %d have enough", n, len(large))
	}
}

// A group with read_committed is woken by commits, not by appends.
func TestShareWakesWhenCommitted(t *testing.T) {
	f := newQueue(t, nil, map[string]string{"share.isolation.level": "read_committed"})
	p := f.partition()
	ws := park(t, p, 2, 1)
	p.appended(100)
	if len(awake(ws)) != 0 {
		t.Error("woken by a record that is not committed")
	}
	f.enqueue(value("a"))
	if len(awake(ws)) != 1 {
		t.Error("not woken by a committed record")
	}
}

// Released records wake fetches that wait for many bytes.
func TestShareWakesForBytesSetFree(t *testing.T) {
	f := newQueue(t, nil, nil)
	f.enqueue(batch.Record{Value: make([]byte, 1000)})
	f.acquire("m", 1)
	ws := park(t, f.partition(), 3, 1000)
	f.partition().Delivery().Release(group, "m")
	if n := len(awake(ws)); n != len(ws) {
		t.Errorf("%d of %d are awake", n, len(ws))
	}
}

// The end of a transaction wakes fetches that wait for many bytes: its records become readable.
func TestShareWakesForTransaction(t *testing.T) {
	f := newQueue(t, nil, map[string]string{"share.isolation.level": "read_committed"})
	ws := park(t, f.partition(), 3, 1000)
	f.mustSend(transactional(t, 7, 0, 0, strings.Repeat("x", 2000)))
	if n := len(awake(ws)); n != 0 {
		t.Errorf("%d are awake for records of an open transaction", n)
	}
	f.mustMark(Marker{ProducerID: 7, ProducerEpoch: 0, Commit: true})
	if n := len(awake(ws)); n != len(ws) {
		t.Errorf("%d of %d are awake", n, len(ws))
	}
}

// A new leader of a group with key order wakes a fetch, which then reads the keys.
func TestShareWakesWhenKeysAreUnknown(t *testing.T) {
	f := newQueue(t, nil, map[string]string{"share.ordering": "key"})
	f.enqueue(keyed("x", "a"))
	f.want("first", f.receive("m", 1), "a/1")
	f.restart()
	p := f.partition()
	ws := park(t, p, 2, 1)
	p.Delivery().Release(group, "m")
	if n := len(awake(ws)); n != 1 {
		t.Errorf("%d fetches are awake", n)
	}
}

// A sweep wakes a fetch for available records. The fetch that was woken for them may have failed.
func TestShareTickWakes(t *testing.T) {
	f := newQueue(t, nil, nil)
	f.enqueue(value("a"))
	p := f.partition()
	ws := park(t, p, 2, 1)
	awake(ws)
	p.Delivery().Tick()
	if n := len(awake(ws)); n != 1 {
		t.Errorf("%d fetches are awake", n)
	}
}
