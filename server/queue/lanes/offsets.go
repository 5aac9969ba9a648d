package lanes

import (
	"encoding/binary"
	"iter"

	"balsa/server/queue/share"
)

// offsets is a set of offsets that are taken out in ascending order. It is made for ranges that also
// come in that order: each then takes two or three bytes. It may have an offset twice.
type offsets struct {
	n          int64              // offsets, with duplicates
	head, tail share.Range        // the first and the last ascending range; tail is unset while ranges < 2
	ranges     int32              // ascending ones, with head and tail
	read       int32              // of packed
	packed     []byte             // the ranges between head and tail
	packedLast share.Offset       // the end of the last range in packed, or of the head before it
	late       *heap[share.Range] // ranges that came out of order; nil: none
}

func length(r share.Range) int64 { return int64(r.Last-r.First) + 1 }

func rangeBefore(a, b share.Range) bool { return a.First < b.First }

func (s *offsets) empty() bool { return s.n == 0 }

// rangeBytes is the size of a share.Range.
const rangeBytes = 16

// size returns the bytes that the set needs beside itself.
func (s *offsets) size() int { return cap(s.packed) + s.lateRanges()*rangeBytes }

func (s *offsets) lateRanges() int {
	if s.late == nil {
		return 0
	}
	return len(s.late.items)
}

func (s *offsets) add(r share.Range) {
	s.n += length(r)
	last := &s.tail
	if s.ranges == 1 {
		last = &s.head
	}
	switch {
	case s.ranges == 0:
		s.head, s.ranges = r, 1
	case r.First == last.Last+1:
		last.Last = r.Last
	case r.First <= last.Last:
		if s.late == nil {
			s.late = &heap[share.Range]{less: rangeBefore}
		}
		s.late.push(r)
	default:
		if s.ranges > 1 {
			s.pack(s.tail)
		}
		s.tail = r
		s.ranges++
	}
}

// pack appends a range to packed: twice its distance from the one before, plus 1 if its length
// follows.
func (s *offsets) pack(r share.Range) {
	if int(s.read) == len(s.packed) {
		s.packed, s.read, s.packedLast = s.packed[:0], 0, s.head.Last
	}
	distance := uint64(r.First-s.packedLast) << 1
	if s.packedLast = r.Last; r.First == r.Last {
		s.packed = binary.AppendUvarint(s.packed, distance)
		return
	}
	s.packed = binary.AppendUvarint(binary.AppendUvarint(s.packed, distance|1), uint64(r.Last-r.First))
}

// unpack returns the range after head.
func (s *offsets) unpack() (r share.Range) {
	next := func() uint64 {
		v, n := binary.Uvarint(s.packed[s.read:])
		s.read += int32(n)
		return v
	}
	distance := next()
	r.First = s.head.Last + share.Offset(distance>>1)
	if r.Last = r.First; distance&1 != 0 {
		r.Last += share.Offset(next())
	}
	if rest := s.packed[s.read:]; len(rest) < cap(s.packed)/4 { // frees the memory that was read
		s.packed, s.read = append([]byte(nil), rest...), 0
	}
	return r
}

// first returns the range with the lowest offset. The set must not be empty.
func (s *offsets) first() share.Range {
	if s.late != nil && (s.ranges == 0 || s.late.items[0].First < s.head.First) {
		return s.late.items[0]
	}
	return s.head
}

// all iterates over the ranges, in no certain order. The set must not change meanwhile.
func (s *offsets) all() iter.Seq[share.Range] {
	return func(yield func(share.Range) bool) {
		rest := *s
		for rest.late = nil; rest.ranges > 0; rest.dropBelow(rest.head.Last + 1) {
			if !yield(rest.head) {
				return
			}
		}
		for i := range s.lateRanges() {
			if !yield(s.late.items[i]) {
				return
			}
		}
	}
}

// dropBelow removes the offsets below one.
func (s *offsets) dropBelow(to share.Offset) {
	for s.ranges > 0 && s.head.Last < to {
		s.n -= length(s.head)
		if s.ranges--; s.ranges > 1 {
			s.head = s.unpack()
		} else {
			s.head = s.tail
		}
	}
	if s.ranges > 0 && s.head.First < to {
		s.n -= int64(to - s.head.First)
		s.head.First = to
	}
	for s.late != nil && s.late.items[0].First < to {
		r := s.late.remove(0)
		s.n -= length(r)
		if r.First = to; r.First <= r.Last {
			s.n += length(r)
			s.late.push(r)
		} else if len(s.late.items) == 0 {
			s.late = nil
		}
	}
}
