package share

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
)

// Brokers before queue.version 3 cannot read this.
func TestGoldenCharges(t *testing.T) {
	const change = `02 00 00 00 ac02 02 07 c801 64 03 09 13 00 00`
	want := Change{Runs: []Run{}, HighFrom: 300, Charges: []Charge{{Key: 7, At: 100, Until: 150, Count: 3}, {Key: 9, At: 90, Until: 90}}}
	if got := want.AppendTo(nil); !bytes.Equal(got, unhex(t, change)) {
		t.Errorf("got  %x\nwant %x", got, unhex(t, change))
	}
	if got, err := DecodeChange(unhex(t, change)); err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%+v, %v", got, err)
	}

	const snapshot = `03 00 00 00 05 00 ac02 01 07 c801 64 03`
	p := New(5)
	p.Apply(want)
	if got := p.AppendTo(nil); !bytes.Equal(got, unhex(t, snapshot)) {
		t.Errorf("got  %x\nwant %x", got, unhex(t, snapshot))
	}
	restored, _, err := Decode(unhex(t, snapshot))
	if err != nil || !bytes.Equal(restored.Clone().AppendTo(nil), unhex(t, snapshot)) {
		t.Errorf("%+v, %v", restored, err)
	}
	for n := range len(unhex(t, snapshot)) {
		if _, _, err := Decode(unhex(t, snapshot)[:n]); err == nil {
			t.Errorf("the first %d bytes were accepted", n)
		}
	}
}

const testPeriod = 3200

// charged returns a Leader that has delivered one record of key 1 at each time, and its replica.
func charged(times ...int64) (*Leader, *Partition) {
	p := New(0)
	l := NewLeader(p)
	for _, now := range times {
		taking := l.Take(AcquireArgs{Now: now})
		taking.Charge(1, 1, testPeriod)
		_, c := taking.Done()
		p.Apply(c)
	}
	return l, p
}

func TestRateLeft(t *testing.T) {
	l, p := charged(1000, 1001, 1050, 2000)
	setStart(l, 7) // a purge does not refill the rate
	for _, c := range []struct {
		count       int
		period, now int64
		left        int
		next        int64
	}{
		{5, testPeriod, 2000, 1, 0},
		{4, testPeriod, 4200, 0, 4201},
		{4, testPeriod, 4201, 1, 0},
		{2, testPeriod, 2000, 0, 4301}, // the rate was lowered
		{2, 500, 2000, 1, 0},           // its period was shortened
	} {
		for _, l := range []*Leader{l, NewLeader(p)} {
			if left, next := l.RateLeft(1, c.count, c.period, c.now); left != c.left || next != c.next {
				t.Errorf("%+v: got %d, %d", c, left, next)
			}
		}
	}
	if left, _ := l.RateLeft(0, 4, testPeriod, 2000); left != 4 {
		t.Errorf("another key has %d left", left)
	}
}

func TestMoveCharges(t *testing.T) {
	for _, by := range []int64{100, -100} {
		l, p := charged(1000, 1100, 1100, 1200)
		for _, c := range l.MoveCharges(func(Charge) int64 { return by }) {
			p.Apply(c)
		}
		_, want := charged(1000+by, 1100+by, 1100+by, 1200+by)
		if got := slices.Collect(p.charges.from(0)); !slices.Equal(got, slices.Collect(want.charges.from(0))) {
			t.Errorf("moved by %d: %+v", by, got)
		}
	}
}
