package share

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/google/btree"
)

// Charge counts deliveries of one key against its rate. Charges are replicated together with the
// deliveries, so a rate holds across failovers.
type Charge struct {
	Key   uint64 // see Record
	At    int64  // the deliveries were at this time or shortly before
	Until int64  // when the charge can be forgotten
	Count int32  // 0: in a Change, it removes the charge
}

// chargeSteps is into how many steps the period of a rate is divided. The deliveries of a step are
// one Charge, and count as if they were at its end.
const chargeSteps = 32

// charges has the Charges of a Partition. The trees are nil until there is one.
type charges struct {
	byKey   *btree.BTreeG[Charge] // and then by At
	byUntil *btree.BTreeG[Charge]
}

func byKeyAndTime(a, b Charge) bool { return a.Key < b.Key || a.Key == b.Key && a.At < b.At }

func (c *charges) len() int {
	if c.byKey == nil {
		return 0
	}
	return c.byKey.Len()
}

func (c *charges) clone() charges {
	if c.len() == 0 {
		return charges{}
	}
	return charges{c.byKey.Clone(), c.byUntil.Clone()}
}

// set replaces the charge with the same key and time.
func (c *charges) set(charge Charge) {
	if c.byKey == nil {
		c.byKey = btree.NewG(degree, byKeyAndTime)
		c.byUntil = btree.NewG(degree, func(a, b Charge) bool { return a.Until < b.Until || a.Until == b.Until && byKeyAndTime(a, b) })
	}
	if old, ok := c.byKey.Delete(charge); ok {
		c.byUntil.Delete(old)
	}
	if charge.Count > 0 {
		c.byKey.ReplaceOrInsert(charge)
		c.byUntil.ReplaceOrInsert(charge)
	}
}

// from iterates over the charges by key and time, from the first one of a key on.
func (c *charges) from(key uint64) iter.Seq[Charge] {
	return func(yield func(Charge) bool) {
		if c.byKey != nil {
			c.byKey.AscendGreaterOrEqual(Charge{Key: key, At: math.MinInt64}, yield)
		}
	}
}

// Charges returns the number of Charges, and when the first can be forgotten.
func (l *Leader) Charges() (n int, firstUntil int64) {
	if n = l.p.charges.len(); n > 0 {
		first, _ := l.p.charges.byUntil.Min()
		firstUntil = first.Until
	}
	return n, firstUntil
}

// RateLeft returns how many more records of a key may be delivered now, if there may be count in any
// period of periodMs. If none may, next is the time at which one may.
func (l *Leader) RateLeft(key uint64, count int, periodMs, now int64) (left int, next int64) {
	left = count
	var space [chargeSteps + 2]Charge
	counted := space[:0]
	for c := range l.p.charges.from(key) {
		if c.Key != key {
			break
		}
		if c.At+periodMs >= now {
			left, counted = left-int(c.Count), append(counted, c)
		}
	}
	for free := left; free <= 0; counted = counted[1:] {
		free, next = free+int(counted[0].Count), counted[0].At+periodMs+1
	}
	return max(left, 0), next
}

// ChargeTime returns Charge.At for a delivery now, under a rate with a period.
func ChargeTime(periodMs, now int64) int64 {
	step := max(periodMs/chargeSteps, 1)
	return (now + step - 1) / step * step
}

// Refund names the Charge of one delivery.
type Refund struct {
	Key uint64
	At  int64
	// OrLater says that At is only a time before the delivery. The first Charge since then is refunded.
	// The right one lapses no earlier, so the rate still holds.
	OrLater bool
}

// Refund takes deliveries out of their Charges, because no worker has seen them.
func (l *Leader) Refund(refunds []Refund, now int64) Change {
	d := decision{Leader: l}
	for _, r := range refunds {
		if l.p.charges.len() == 0 {
			break
		}
		var c Charge
		l.p.charges.byKey.AscendGreaterOrEqual(Charge{Key: r.Key, At: r.At}, func(first Charge) bool {
			c = first
			return false
		})
		mayHaveLapsed := r.At+c.Until-c.At <= now
		if c.Count > 0 && c.Key == r.Key && (c.At == r.At || r.OrLater && !mayHaveLapsed) {
			c.Count--
			d.setCharge(c)
		}
	}
	return d.change
}

// charge counts deliveries of a key.
func (d *decision) charge(key uint64, n int, periodMs, now int64) {
	at := ChargeTime(periodMs, now)
	d.addCharge(Charge{Key: key, At: at, Until: at + periodMs, Count: int32(n)})
}

// addCharge adds a charge to the one with the same key and time.
func (d *decision) addCharge(c Charge) {
	if d.p.charges.len() > 0 {
		old, _ := d.p.charges.byKey.Get(c)
		c.Count, c.Until = c.Count+old.Count, max(c.Until, old.Until)
	}
	d.setCharge(c)
}

func (d *decision) setCharge(c Charge) {
	d.p.charges.set(c)
	if n := len(d.change.Charges); n > 0 && d.change.Charges[n-1].Key == c.Key && d.change.Charges[n-1].At == c.At {
		d.change.Charges = d.change.Charges[:n-1]
	}
	d.change.Charges = append(d.change.Charges, c)
}

// ForgetCharges removes the Charges that no rate needs any more. One call handles up to
// MaxChangeRuns: the host calls until the Change is Empty.
func (l *Leader) ForgetCharges(now int64) Change {
	d := decision{Leader: l}
	for len(d.change.Charges) < MaxChangeRuns && l.p.charges.len() > 0 {
		first, _ := l.p.charges.byUntil.Min()
		if first.Until >= now {
			break
		}
		d.setCharge(Charge{Key: first.Key, At: first.At})
	}
	return d.change
}

// MoveCharges changes the times of Charges, because the clock was set. by returns how far to move
// one. The host proposes the Changes in order.
func (l *Leader) MoveCharges(by func(Charge) int64) []Change {
	type move struct {
		Charge
		by int64
	}
	var moves []move
	for c := range l.p.charges.from(0) {
		if ms := by(c); ms != 0 {
			moves = append(moves, move{c, ms})
		}
	}
	// In this order, no charge moves to the time of one that has yet to move.
	slices.SortStableFunc(moves, func(a, b move) int { return cmp.Compare(b.At, a.At) * cmp.Compare(a.by, 0) })
	var changes []Change
	for some := range slices.Chunk(moves, MaxChangeRuns) {
		d := decision{Leader: l}
		for _, m := range some {
			d.setCharge(Charge{Key: m.Key, At: m.At})
			d.addCharge(Charge{m.Key, m.At + m.by, m.Until + m.by, m.Count})
		}
		changes = append(changes, d.change)
	}
	return changes
}
