package share

import (
	"math"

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
	// Batches are only for the deprecated Acquire.
	// They were read from the log starting at the offset that NextFetch returned, in ascending
	// order. Offsets between two batches do not exist and are discarded. A gap before the first
	// batch or after the last one must be passed as a Batch with Skip. If the first batch begins
	// above End, it was read for an earlier Leader, and nothing is acquired.
	//
	// Deprecated: pass each batch to Taking.Lock.
	Batches []Batch
}

// Acquisition is a range of records that a member has acquired.
type Acquisition struct {
	First, Last   Offset // inclusive
	DeliveryCount int16  // includes this delivery
	FirstSecond   uint32 // see Run
}

// Acquire acquires records for a member: those of args.Batches that are Available, and those beyond
// End. A new record that is delayed, or that waits for an earlier record of its key, enters the
// window as Available. Decided records and records of other members are skipped.
//
// Acquire stops at MaxRecords, at Policy.MaxLocks, at Policy.MaxRuns, at a new record that has to
// wait while Policy.MaxWindow is reached. The Change can have runs although nothing was acquired.
//
// In an ordered group nothing is acquired until all keys are known. The acquired records of a key
// are its first undecided ones, without a gap. While a member holds any of them, no other Acquire
// gets records of the key. So an Acquire that can take several records of a key takes as few keys as
// fill its request, and leaves the others to other members.
// Records that failed often are isolated as in Take.
//
// Deprecated: The broker selects records itself, and acquires them with Take.
func (l *Leader) Acquire(args AcquireArgs) ([]Acquisition, Change) {
	a := l.beginAcquiring(args)
	if _, _, needed := l.NeedsKeys(args.Policy); needed {
		return nil, Change{}
	}
	if len(args.Batches) > 0 && args.Batches[0].First > l.p.end {
		return nil, Change{} // read for an earlier Leader; the offsets from End to the first batch are unknown
	}
	a.chooseKeys()
	for i, b := range args.Batches {
		if a.count >= int64(args.MaxRecords) || a.stopped {
			break
		}
		if i > 0 {
			a.skip(args.Batches[i-1].Last+1, b.First-1)
		}
		if b.Last >= l.p.start {
			a.acquireBatch(b)
		}
	}
	return a.acquired, a.done()
}

func (l *Leader) beginAcquiring(args AcquireArgs) acquiring {
	a := acquiring{
		decision: decision{Leader: l}, args: args,
		until: args.Now + orDefault(args.LockMs, args.Policy.LockMs),
		limit: math.MaxInt64,
	}
	if args.RecordLimit {
		a.limit = int64(args.MaxRecords)
	}
	return a
}

func orDefault(v, otherwise int64) int64 {
	if v > 0 {
		return v
	}
	return otherwise
}

// acquiring is the state of one Take or Acquire.
type acquiring struct {
	decision
	args      AcquireArgs
	until     int64 // end of the new locks
	count     int64
	limit     int64 // of count
	isolating bool  // the result has isolated records, and limit is set for them
	stopped   bool
	acquired  []Acquisition

	// Both are by key, and nil unless KeyRecords allows several records of a key.
	chosen    map[uint64]struct{} // the keys that may be acquired
	sequences map[uint64]sequence
}

func (a *acquiring) acquireBatch(b Batch) {
	switch {
	case b.Skip:
		a.skip(b.First, b.Last)
	case b.Records != nil:
		a.acquireEach(b, b.Records)
	case a.index.keys != nil:
		a.acquireEach(b, keyless(b))
	default:
		a.acquireWhole(b)
	}
	if a.isolating {
		a.stopped = true
	}
}

// keyless returns a record without a key for each offset of a batch.
func keyless(b Batch) []Record {
	records := make([]Record, 0, b.Last-b.First+1)
	for o := b.First; o <= b.Last; o++ {
		records = append(records, Record{Offset: o})
	}
	return records
}

// acquireWhole acquires from a batch whose records have no keys and no delays.
func (a *acquiring) acquireWhole(b Batch) {
	for _, r := range a.pieces(b.First, b.Last) {
		if a.stopped {
			return
		}
		if r.ready() {
			a.acquireRun(b, r)
		}
	}
	if first := max(b.First, a.p.end); first <= b.Last && !a.stopped {
		if a.stopped = a.full(a.args.Policy); !a.stopped {
			a.acquireRun(b, Run{First: first, Last: b.Last})
		}
	}
}

// acquireEach acquires from a batch record by record.
func (a *acquiring) acquireEach(b Batch, records []Record) {
	next := max(b.First, a.p.start)
	for _, r := range records {
		if r.Offset < next || r.Offset > b.Last {
			continue
		}
		if a.skip(next, r.Offset-1); a.stopped {
			return
		}
		if a.acquireOne(b, r); a.stopped {
			return
		}
		next = r.Offset + 1
	}
	a.skip(next, b.Last)
}

// acquireOne acquires a record if it can be delivered now. A new record that has to wait enters the
// window as Available.
func (a *acquiring) acquireOne(b Batch, r Record) {
	keys := a.index.keys
	if r.Offset < a.p.end {
		at, _ := a.p.At(r.Offset)
		deliverable := at.ready()
		if keys != nil {
			deliverable = keys.free.Has(r.Offset) && a.isChosen(r.Key) || deliverable && a.continues(r)
		}
		if deliverable {
			a.acquireRecord(b, r, at.withRange(r.Offset, r.Offset))
		}
		return
	}
	waiting := Run{First: r.Offset, Last: r.Offset}
	if r.DeliverAt > a.args.Now {
		waiting.Until = r.DeliverAt
	}
	waits := waiting.Until > 0 || keys != nil && keys.busy(r.Key) && !a.continues(r) || !a.isChosen(r.Key)
	noRoom := waits && a.p.counts.waiting() >= int64(a.args.Policy.MaxWindow) || !waits && a.room() == 0
	if noRoom || a.full(a.args.Policy) {
		a.stopped = true
		return
	}
	if keys != nil {
		keys.track(r)
		keys.known = r.Offset + 1
	}
	if waits {
		a.set(waiting)
	} else {
		a.acquireRecord(b, r, waiting)
	}
}

// acquireRun acquires a run, or the part of it that fits the limits.
func (a *acquiring) acquireRun(b Batch, r Run) {
	if !a.isolate(b, r.DeliveryCount) {
		a.stopped = true
		return
	}
	n := min(r.Len(), a.room())
	if n < r.Len() {
		a.stopped = true
		if n == 0 {
			return
		}
		r.Last = r.First + Offset(n) - 1
	}
	r.State, r.Member, r.Until = Acquired, a.args.Member, a.until
	if r.DeliveryCount == 0 && a.args.Policy.KeepFirst {
		r.FirstSecond = uint32(max(a.args.Now, 0) / 1000)
	}
	r.DeliveryCount = min(r.DeliveryCount, math.MaxInt16-1) + 1
	a.set(r)
	a.count += n
	a.add(b, Acquisition{r.First, r.Last, r.DeliveryCount, r.FirstSecond})
	if a.room() == 0 {
		a.stopped = true
	}
}

// room returns how many more records can be acquired.
func (a *acquiring) room() int64 {
	return max(min(a.limit-a.count, int64(a.args.Policy.MaxLocks)-a.p.counts.Acquired), 0)
}

// isolate lowers the limit if a record is to be isolated. It returns false if the record must wait
// for another Acquire, because this one already has other records.
func (a *acquiring) isolate(b Batch, delivered int16) bool {
	halves := a.args.Policy.isolation(delivered)
	if halves == 0 {
		return true
	}
	alone := delivered >= a.args.Policy.DeliveryLimit-1
	if (a.count > 0 || a.args.Others) && (alone || !a.isolating) {
		return false
	}
	if !a.isolating {
		a.isolating = true
		size := min(int64(b.Last-b.First)+1, int64(a.args.MaxRecords))
		a.limit = min(a.limit, max(size>>halves, 1))
	}
	if alone {
		a.limit = 1
	}
	return true
}

// Isolates reports whether an acquisition must be the only one in its response.
//
// Deprecated: use Taking.Isolating.
func (p Policy) Isolates(a Acquisition) bool { return p.isolation(a.DeliveryCount-1) > 0 }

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
func (a *acquiring) add(b Batch, next Acquisition) {
	if n := len(a.acquired); n > 0 {
		last := &a.acquired[n-1]
		enough := a.args.BatchSize > 0 && !a.args.RecordLimit && int64(last.Last-last.First)+1 >= int64(a.args.BatchSize)
		if last.Last+1 == next.First && last.DeliveryCount == next.DeliveryCount && last.FirstSecond == next.FirstSecond && !(enough && next.First == b.First) {
			last.Last = next.Last
			return
		}
	}
	a.acquired = append(a.acquired, next)
}
