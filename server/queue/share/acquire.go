package share

import (
	"math"
	"slices"

	"balsa/protocol/rules/priority"
)

// Record holds the properties of a record that decide when it is delivered.
type Record struct {
	Offset    Offset
	Key       uint64 // hash of the record's key; 0: no key
	DeliverAt int64  // earliest time of delivery; 0: at once
	Priority  priority.Level
	Rank      uint8 // the priority as a number: see priority.Rank
	Unwanted  bool  // the group's filter does not match it; only the host looks at this
}

// Batch is a range of offsets that the host read from the log.
type Batch struct {
	First, Last Offset // inclusive
	// Skip marks offsets without records for consumers: control markers, aborted transactions,
	// gaps. They are discarded.
	Skip bool
	// Records lists the batch's records in ascending order. Offsets that it leaves out are gaps. If
	// it is nil, every offset has a record without a key or delay.
	Records []Record
}

// AcquireArgs are the arguments of Leader.Take.
type AcquireArgs struct {
	Member     string
	Now        int64
	Policy     Policy
	LockMs     int64 // 0: Policy.LockMs
	MaxRecords int
	// BatchSize splits the result: an Acquisition that has reached this size ends at the next batch
	// boundary. 0: no splitting.
	BatchSize int
	// RecordLimit makes MaxRecords exact. Without it (Kafka's batch-optimized mode) the batch that
	// reaches MaxRecords is acquired whole.
	RecordLimit bool
	// KeyRecords is how many records of one key an ordered group may acquire together; 0: one.
	KeyRecords int
	// Others is set if the same response already has records of other partitions. Then records that
	// are isolated because they failed often are left for a later response.
	Others bool
}

// Acquisition is a range of records that a member has acquired.
type Acquisition struct {
	First, Last   Offset // inclusive
	DeliveryCount int16  // includes this delivery
	FirstSecond   uint32 // see Run
}

// Taking acquires records that the host selects, in any order, for one member. The Leader must make
// no other decision until Done.
type Taking struct {
	decision
	args      AcquireArgs
	until     int64 // end of the new locks
	count     int64
	limit     int64 // of count
	isolating bool  // the result has isolated records, and limit is set for them
	stopped   bool
	acquired  []Acquisition
}

// Take begins a Taking. It ignores these fields of args: KeyRecords and Policy.Ordered.
//
// As since Kafka 4.2, records that failed often are isolated, so that a record that kills its
// worker takes no other records with it. Once a record has been delivered half of
// Policy.DeliveryLimit times, each delivery takes a smaller part of its batch, and the last one
// takes the record alone.
func (l *Leader) Take(args AcquireArgs) *Taking {
	t := &Taking{
		decision: decision{Leader: l}, args: args,
		until: args.Now + orDefault(args.LockMs, args.Policy.LockMs),
		limit: math.MaxInt64,
	}
	if args.RecordLimit {
		t.limit = int64(args.MaxRecords)
	}
	return t
}

// Lock acquires records of a batch that can be delivered now, from first on and at most up to last,
// and returns the offset after them. It discards offsets that have no record. Offsets between End
// and first enter the window as Available.
func (t *Taking) Lock(b Batch, first, last Offset) (next Offset) {
	at := t.At(first)
	if !at.ready() || t.stopped {
		return first
	}
	last, found := b.stretch(first, min(last, at.Last))
	if !found {
		t.skip(first, last)
		return last + 1
	}
	before := t.count
	t.acquireRun(b, at.withRange(first, last))
	return first + Offset(t.count-before)
}

// stretch returns how far the offsets from first on all have a record, or all have none.
func (b *Batch) stretch(first, most Offset) (last Offset, found bool) {
	most = min(most, b.Last)
	if b.Skip || b.Records == nil {
		return most, !b.Skip
	}
	rest := b.Records[searchRecords(b.Records, first):]
	if len(rest) == 0 {
		return most, false
	}
	if rest[0].Offset > first {
		return min(most, rest[0].Offset-1), false
	}
	n := 1
	for n < len(rest) && rest[n].Offset <= most && rest[n].Offset == first+Offset(n) {
		n++
	}
	return first + Offset(n) - 1, true
}

// Skip is Leader.Skip within the decision.
func (t *Taking) Skip(r Range) { t.skip(r.First, r.Last) }

// Charge counts n deliveries of a key against a rate with a period.
func (t *Taking) Charge(key uint64, n int, periodMs int64) { t.charge(key, n, periodMs, t.args.Now) }

// Taken returns the number of acquired records.
func (t *Taking) Taken() int { return int(t.count) }

// Stopped reports whether a limit is reached, or the next record must be delivered without others.
func (t *Taking) Stopped() bool { return t.stopped }

// Isolating reports whether the acquired records failed often. Then only records of the same batch
// may join them.
func (t *Taking) Isolating() bool { return t.isolating }

// Done returns the acquired records in ascending order, and the decision.
func (t *Taking) Done() ([]Acquisition, Change) {
	slices.SortFunc(t.acquired, func(a, b Acquisition) int { return int(a.First - b.First) })
	return t.acquired, t.done()
}

func orDefault(v, otherwise int64) int64 {
	if v > 0 {
		return v
	}
	return otherwise
}

// acquireRun acquires a run, or the part of it that fits the limits.
func (t *Taking) acquireRun(b Batch, r Run) {
	if !t.isolate(b, r.DeliveryCount) {
		t.stopped = true
		return
	}
	n := min(r.Len(), t.room())
	if n < r.Len() {
		t.stopped = true
		if n == 0 {
			return
		}
		r.Last = r.First + Offset(n) - 1
	}
	r.State, r.Member, r.Until = Acquired, t.args.Member, t.until
	if r.DeliveryCount == 0 {
		r.FirstSecond = uint32(max(t.args.Now, 0) / 1000)
	}
	r.DeliveryCount = min(r.DeliveryCount, math.MaxInt16-1) + 1
	t.set(r)
	t.count += n
	t.add(b, Acquisition{r.First, r.Last, r.DeliveryCount, r.FirstSecond})
	if t.room() == 0 {
		t.stopped = true
	}
}

// room returns how many more records can be acquired.
func (t *Taking) room() int64 {
	return max(min(t.limit-t.count, int64(t.args.Policy.MaxLocks)-t.p.counts.Acquired), 0)
}

// isolate lowers the limit if a record is to be isolated. It returns false if the record must wait
// for another Taking, because this one already has other records.
func (t *Taking) isolate(b Batch, delivered int16) bool {
	halves := t.args.Policy.isolation(delivered)
	if halves == 0 {
		return true
	}
	alone := delivered >= t.args.Policy.DeliveryLimit-1
	if (t.count > 0 || t.args.Others) && (alone || !t.isolating) {
		return false
	}
	if !t.isolating {
		t.isolating = true
		size := min(int64(b.Last-b.First)+1, int64(t.args.MaxRecords))
		t.limit = min(t.limit, max(size>>halves, 1))
	}
	if alone {
		t.limit = 1
	}
	return true
}

// isolation returns how often the batch size is halved for records with so many deliveries; 0: they
// are not isolated.
func (p Policy) isolation(delivered int16) int16 {
	if p.DeliveryLimit <= 2 {
		return 0 // with a limit of 2, every redelivery would be of a single record
	}
	return max(delivered-max(p.DeliveryLimit-p.DeliveryLimit/2, 2)+1, 0)
}

// add appends an acquisition. It extends the last one instead if both are adjacent and have the
// same deliveries, unless args.BatchSize splits them.
func (t *Taking) add(b Batch, next Acquisition) {
	if n := len(t.acquired); n > 0 {
		last := &t.acquired[n-1]
		enough := t.args.BatchSize > 0 && !t.args.RecordLimit &&
			int64(last.Last-last.First)+1 >= int64(t.args.BatchSize)
		if last.Last+1 == next.First && last.DeliveryCount == next.DeliveryCount &&
			last.FirstSecond == next.FirstSecond &&
			!(enough && next.First == b.First) {
			last.Last = next.Last
			return
		}
	}
	t.acquired = append(t.acquired, next)
}
