package share

import "encoding/binary"

// maxChunkRuns bounds the runs of a chunk in most windows. A change of one run packs its whole
// chunk anew, so larger chunks save memory and cost time.
const maxChunkRuns = 32

// A window with manyDelays delayed records has chunks of up to largeChunkRuns. Most of its runs do
// not change for long, and a chunk with its entries in the trees costs a leader some 200 bytes.
const (
	manyDelays     = 1 << 18
	largeChunkRuns = 150
)

// A window with fewer than fewRuns runs has chunks of up to smallChunkRuns: its memory does not matter.
const (
	fewRuns        = 4096
	smallChunkRuns = 8
)

// chunkRuns returns the most runs of a chunk that is packed now.
func (p *Partition) chunkRuns() int {
	switch {
	case p.counts.Delayed >= manyDelays:
		return largeChunkRuns
	case p.runs < fewRuns:
		return smallChunkRuns
	}
	return maxChunkRuns
}

// chunk packs neighbouring runs into a few bytes each. Fair queues and delays can give every record
// a run of its own, and a Run has 56 bytes. A chunk never changes, so clones share it. Its bytes are
// never stored.
type chunk struct {
	last   Offset
	packed string
	due    int64 // the earliest Run.Until; 0: no run has one
	states uint8 // a bit for each State that a run has, but see hasReady
	own    bool  // a Leader has packed it, see Leader.Adopt
}

// chunkAt is a chunk in the tree of a Partition.
type chunkAt struct {
	first Offset
	*chunk
}

// Two kinds of Available runs have bits of their own in chunk.states.
const (
	hasReady   = 1 << 7 // can be delivered now
	hasNotDue  = 1 << 6 // delayed, and never delivered
	hasDelayed = hasNotDue | 1<<Available
)

// stateBit returns the bit of a run in chunk.states.
func stateBit(r Run) uint8 {
	switch {
	case r.ready():
		return hasReady
	case r.State == Available && r.DeliveryCount == 0:
		return hasNotDue
	}
	return 1 << r.State
}

// A packed run is a byte with its State and these flags, and then the fields that the flags name.
// Times are relative to the one before.
const (
	packedState  = 0x07
	packedLength = 0x08 // it has more than one offset
	packedCount  = 0x10 // the marks, then DeliveryCount and Reason above them
	packedUntil  = 0x20
	packedFirst  = 0x40
	packedMember = 0x80 // another one than that of the last Acquired run
)

// A single record that waits for its first delivery is packed into five bytes if its time is far
// from the one before. They have packedWide in place of a State, and the distance above it.
const (
	packedWide = 0x07
	minWide    = 1 << 27 // ms; a smaller distance has a varint of up to four bytes
	maxWide    = 1 << 36 // ms, two years
)

// isWide reports whether a run whose time has a distance from the one before is packed as
// packedWide.
func isWide(r *Run, distance int64) bool {
	distance = max(distance, -distance)
	return minWide <= distance && distance < maxWide && *r == Run{First: r.First, Last: r.First, Until: r.Until}
}

// pack returns the chunk of runs that follow each other.
func pack(runs []Run) chunkAt {
	c := &chunk{last: runs[len(runs)-1].Last}
	var space [1024]byte
	b := space[:0]
	var before Run // the last values of the fields
	for i := range runs {
		r, at, flags := &runs[i], len(b), byte(runs[i].State)
		b = append(b, 0)
		if r.Last > r.First {
			b, flags = binary.AppendUvarint(b, uint64(r.Last-r.First)), flags|packedLength
		}
		if r.DeliveryCount != 0 || r.Reason != 0 || r.marks != 0 {
			count := uint64(uint16(r.DeliveryCount)) | uint64(r.Reason)<<16
			b, flags = binary.AppendUvarint(b, count<<markBits|uint64(r.marks)), flags|packedCount
		}
		if r.Until != 0 {
			if distance := r.Until - before.Until; isWide(r, distance) {
				b, flags = binary.LittleEndian.AppendUint32(b, uint32(distance>>5)), byte(distance<<3)|packedWide
			} else {
				b, flags = binary.AppendVarint(b, distance), flags|packedUntil
			}
			if before.Until = r.Until; c.due == 0 || r.Until < c.due {
				c.due = r.Until
			}
		}
		if r.FirstSecond != 0 {
			b, flags = binary.AppendVarint(b, int64(r.FirstSecond)-int64(before.FirstSecond)), flags|packedFirst
			before.FirstSecond = r.FirstSecond
		}
		if r.State == Acquired && r.Member != before.Member {
			b, flags = append(binary.AppendUvarint(b, uint64(len(r.Member))), r.Member...), flags|packedMember
			before.Member = r.Member
		}
		b[at] = flags
		c.states |= stateBit(*r)
	}
	c.packed = string(b)
	return chunkAt{runs[0].First, c}
}

func (c chunkAt) unpack() unpacker { return unpacker{packed: c.packed, next: c.first} }

// appendRuns appends the runs of the chunk.
func (c chunkAt) appendRuns(runs []Run) []Run {
	u := c.unpack()
	for u.at < len(u.packed) {
		runs = append(runs, Run{})
		u.read(&runs[len(runs)-1])
	}
	return runs
}

// runAt returns the run of an offset of the chunk.
func (c chunkAt) runAt(o Offset) (r Run) {
	u := c.unpack()
	for u.read(&r) && r.Last < o {
	}
	return r
}

// unpacker reads the runs of a chunk.
type unpacker struct {
	packed string
	at     int
	next   Offset
	until  int64
	first  int64
	member string
}

// read returns false after the last run.
func (u *unpacker) read(r *Run) bool {
	if u.at == len(u.packed) {
		return false
	}
	flags := u.packed[u.at]
	u.at++
	if flags&packedState == packedWide {
		high := int32(binary.LittleEndian.Uint32([]byte(u.packed[u.at : u.at+4])))
		u.until += int64(high)<<5 | int64(flags>>3)
		*r = Run{First: u.next, Last: u.next, Until: u.until}
		u.at, u.next = u.at+4, u.next+1
		return true
	}
	*r = Run{First: u.next, Last: u.next, State: State(flags & packedState)}
	if flags&packedLength != 0 {
		r.Last += Offset(u.uvarint())
	}
	if flags&packedCount != 0 {
		v := u.uvarint()
		r.marks, v = marks(v)&allMarks, v>>markBits
		r.DeliveryCount, r.Reason = int16(v), Reason(v>>16)
	}
	if flags&packedUntil != 0 {
		u.until += u.varint()
		r.Until = u.until
	}
	if flags&packedFirst != 0 {
		u.first += u.varint()
		r.FirstSecond = uint32(u.first)
	}
	if flags&packedMember != 0 {
		n := int(u.uvarint())
		u.member, u.at = u.packed[u.at:u.at+n], u.at+n
	}
	if r.State == Acquired {
		r.Member = u.member
	}
	u.next = r.Last + 1
	return true
}

// uvarint is binary.Uvarint for a string.
func (u *unpacker) uvarint() (v uint64) {
	for shift := 0; ; shift += 7 {
		b := u.packed[u.at]
		u.at++
		if v |= uint64(b&0x7f) << shift; b < 0x80 {
			return v
		}
	}
}

func (u *unpacker) varint() int64 {
	v := u.uvarint()
	return int64(v>>1) ^ -int64(v&1)
}
