package share

import (
	"fmt"
	"iter"
	"math"
	"slices"

	"balsa/internal/wire"
)

// Versions of the encodings on disk. A release that changes a layout increments its version and
// still reads the old one. The latest versions end with HighFrom and the Charges. Most values have
// neither, and get the version before, which is shorter.
const (
	changeVersion   = 2
	snapshotVersion = 3 // version 1 has no Epoch
)

// Both layouts are a version and a few fields, followed by runs. A run is encoded as:
//
//   - a varint: the distance from the end of the previous run, or from Start
//   - a uvarint: its length minus one
//   - a byte: State, marks and flags
//   - the fields that the State uses
//
// Times are varints relative to the previous time, because many are close together. A member is a
// uvarint: its index among the members so far. The next unused index introduces a new member, whose
// id follows. FirstSecond is a varint relative to the previous one.
const (
	flagDelayed = 0x80 // an Available run has a time
	flagFirst   = 0x40 // the run has a FirstSecond
	markShift   = 3    // the marks lie between State and flags
	runBytes    = 3    // smallest size of an encoded run
	maxOffset   = math.MaxInt64 >> 1
)

// AppendTo appends the encoded Change.
func (c Change) AppendTo(b []byte) []byte {
	e := runEncoder{Encoder: wire.Encoder{B: b}, next: c.Start}
	extended := e.version(changeVersion, c.HighFrom, len(c.Charges))
	var reset byte
	if c.Reset {
		reset = 1
	}
	e.U8(reset)
	e.Uvarint(uint64(c.Start))
	e.Uvarint(uint64(len(c.Runs)))
	for _, r := range c.Runs {
		e.run(r)
	}
	if extended {
		e.extension(c.HighFrom, len(c.Charges), slices.Values(c.Charges))
	}
	return e.B
}

// DecodeChange decodes a Change. It never panics. Unknown versions, states and flags are errors,
// because a Change must not be applied in part.
func DecodeChange(b []byte) (Change, error) {
	d := runDecoder{Decoder: wire.Decoder{B: b}}
	v := d.U8()
	if d.Err == nil && (v == 0 || v > changeVersion) {
		return Change{}, fmt.Errorf("share change has version %d, this release reads %d", v, changeVersion)
	}
	var c Change
	reset := d.U8()
	c.Reset = reset == 1
	if reset > 1 {
		d.Fail(fmt.Errorf("unknown flags %#x", reset))
	}
	c.Start = d.offset()
	d.next = c.Start
	c.Runs = d.runs()
	if v == changeVersion {
		c.HighFrom, c.Charges = d.extension()
	}
	if err := d.End(); err != nil {
		return Change{}, fmt.Errorf("decode share change: %w", err)
	}
	return c, nil
}

// AppendTo appends a snapshot. Equal partitions give equal bytes.
func (p *Partition) AppendTo(b []byte) []byte {
	return p.encode(b, func(*runEncoder) bool { return true })
}

// pieceBytes is the size at which Stream ends a piece. Only the Charges can make one much larger.
const pieceBytes = 64 << 10

// Stream yields the bytes of AppendTo(b) in pieces, and so needs little memory for a large window.
// Each piece overwrites the one before, and may overwrite b.
func (p *Partition) Stream(b []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		more := true
		last := p.encode(b, func(e *runEncoder) bool {
			if len(e.B) >= pieceBytes {
				more, e.B = yield(e.B), e.B[:0]
			}
			return more
		})
		if more {
			yield(last)
		}
	}
}

// encode appends a snapshot. It calls afterRun after each run, and gives up if that returns false.
func (p *Partition) encode(b []byte, afterRun func(*runEncoder) bool) []byte {
	e := runEncoder{Encoder: wire.Encoder{B: b}, next: p.start}
	extended := e.version(snapshotVersion, p.highFrom, p.charges.len())
	p.epoch.AppendTo(&e.Encoder)
	e.Uvarint(uint64(p.start))
	e.Uvarint(uint64(p.runs))
	for r := range p.Runs(p.start) {
		if e.run(r); !afterRun(&e) {
			return nil
		}
	}
	if extended {
		e.extension(p.highFrom, p.charges.len(), p.charges.from(0))
	}
	return e.B
}

// Decode decodes a snapshot and returns the bytes that follow it. It never panics.
func Decode(b []byte) (p *Partition, rest []byte, err error) {
	d := runDecoder{Decoder: wire.Decoder{B: b}}
	v := d.U8()
	if d.Err == nil && (v == 0 || v > snapshotVersion) {
		return nil, nil, fmt.Errorf("share partition snapshot has version %d, this release reads %d", v, snapshotVersion)
	}
	var epoch Epoch
	if v > 1 {
		epoch = DecodeEpoch(&d.Decoder)
	}
	p = New(d.offset())
	p.epoch = epoch
	d.next = p.start
	d.window(p)
	if v == snapshotVersion {
		var all []Charge
		p.highFrom, all = d.extension()
		for _, c := range all {
			p.charges.set(c)
		}
	}
	if d.Err != nil {
		return nil, nil, fmt.Errorf("decode share partition snapshot: %w", d.Err)
	}
	return p, d.B, nil
}

// runEncoder keeps the offset, time and members that the next run is encoded relative to.
type runEncoder struct {
	wire.Encoder
	next    Offset
	time    int64
	first   int64 // FirstSecond
	members map[string]uint64
}

func (e *runEncoder) run(r Run) {
	e.Varint(int64(r.First - e.next))
	e.Uvarint(uint64(r.Last - r.First))
	e.next = r.Last + 1
	flags := byte(r.State) | byte(r.marks)<<markShift
	if r.FirstSecond != 0 {
		flags |= flagFirst
	}
	switch r.State {
	case Available:
		if r.Until != 0 {
			flags |= flagDelayed
		}
		e.U8(flags)
		e.Uvarint(uint64(r.DeliveryCount))
		if r.Until != 0 {
			e.until(r.Until)
		}
	case Acquired:
		e.U8(flags)
		e.Uvarint(uint64(r.DeliveryCount))
		e.until(r.Until)
		e.member(r.Member)
	case Archiving:
		e.U8(byte(Archiving))
		e.Uvarint(uint64(r.DeliveryCount))
		e.U8(byte(r.Reason))
	default:
		e.U8(flags &^ flagFirst)
	}
	if r.FirstSecond != 0 {
		e.Varint(int64(r.FirstSecond) - e.first)
		e.first = int64(r.FirstSecond)
	}
}

func (e *runEncoder) until(t int64) {
	e.Varint(t - e.time)
	e.time = t
}

func (e *runEncoder) member(name string) {
	place, known := e.members[name]
	if known {
		e.Uvarint(place)
		return
	}
	if e.members == nil {
		e.members = map[string]uint64{}
	}
	place = uint64(len(e.members))
	e.members[name] = place
	e.Uvarint(place)
	e.Str(name)
}

// runDecoder is the counterpart of runEncoder.
type runDecoder struct {
	wire.Decoder
	next    Offset
	time    int64
	first   int64 // FirstSecond
	members []string
}

func (d *runDecoder) runs() []Run {
	n := d.Count(runBytes)
	runs := make([]Run, 0, n)
	for range n {
		r := d.run()
		if d.Err != nil {
			return nil
		}
		runs = append(runs, r)
	}
	return runs
}

// window reads the runs of a snapshot into p, a chunk at a time.
func (d *runDecoder) window(p *Partition) {
	var before Run
	runs := make([]Run, 0, maxChunkRuns)
	for i, n := 0, d.Count(runBytes); i < n && d.Err == nil; i++ {
		r := d.run()
		switch {
		case r.First != p.end:
			d.Fail(fmt.Errorf("a run begins at offset %d instead of %d", r.First, p.end))
		case i == 0 && r.State.Decided(), i > 0 && r.sameState(before):
			d.Fail(fmt.Errorf("the run at %d is decided at the start, or in the same state as the run before", r.First))
		}
		p.added(r)
		p.end, before = r.Last+1, r
		if runs = append(runs, r); len(runs) >= p.chunkRuns() || i == n-1 {
			p.insert(runs)
			runs = runs[:0]
		}
	}
}

func (d *runDecoder) run() Run {
	// Both summands are at most maxOffset, so the sums cannot overflow.
	first := int64(d.next) + d.within(d.Varint(), -maxOffset)
	last := d.within(first, 0) + d.within(int64(min(d.Uvarint(), math.MaxInt64)), 0)
	r := Run{First: Offset(first), Last: Offset(d.within(last, 0))}
	d.next = r.Last + 1
	flags := d.U8()
	r.State, r.marks = State(flags&(1<<markShift-1)), marks(flags>>markShift)&allMarks
	switch {
	case r.State > Archived, flags&flagDelayed != 0 && r.State != Available, r.marks != 0 && r != r.normalized():
		d.Fail(fmt.Errorf("unknown state %#x", flags))
	case r.State == Available:
		r.DeliveryCount = d.count()
		if flags&flagDelayed != 0 {
			if r.Until = d.until(); r.Until <= 0 {
				d.Fail(fmt.Errorf("invalid delay until %d", r.Until))
			}
		}
	case r.State == Acquired:
		r.DeliveryCount, r.Until, r.Member = d.count(), d.until(), d.member()
	case r.State == Archiving:
		r.DeliveryCount, r.Reason = d.count(), Reason(d.U8())
		if r.Reason > Overflow {
			d.Fail(fmt.Errorf("unknown reason %d", r.Reason))
		}
	}
	if flags&flagFirst != 0 {
		r.FirstSecond = d.firstSecond(r)
	}
	return r
}

func (d *runDecoder) offset() Offset {
	return Offset(d.within(int64(min(d.Uvarint(), math.MaxInt64)), 0))
}

// within fails if v is not a valid offset or distance between offsets.
func (d *runDecoder) within(v, least int64) int64 {
	if v < least || v > maxOffset {
		d.Fail(fmt.Errorf("offset %d is out of range", v))
		return 0
	}
	return v
}

func (d *runDecoder) count() int16 {
	v := d.Uvarint()
	if v > math.MaxInt16 {
		d.Fail(fmt.Errorf("delivery count %d does not fit in 16 bits", v))
		return 0
	}
	return int16(v)
}

func (d *runDecoder) until() int64 {
	d.time += d.Varint()
	return d.time
}

func (d *runDecoder) firstSecond(r Run) uint32 {
	d.first += d.Varint()
	if d.first <= 0 || d.first > math.MaxUint32 || !r.undecided() || r.DeliveryCount == 0 {
		d.Fail(fmt.Errorf("invalid time of the first delivery, %d, of %d deliveries", d.first, r.DeliveryCount))
		return 0
	}
	return uint32(d.first)
}

func (d *runDecoder) member() string {
	place := d.Uvarint()
	switch {
	case place < uint64(len(d.members)):
		return d.members[place]
	case place > uint64(len(d.members)):
		d.Fail(fmt.Errorf("unknown member index %d", place))
		return ""
	}
	name := d.Str()
	d.members = append(d.members, name)
	return name
}
