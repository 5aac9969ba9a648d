package log

import (
	"sort"
	"time"

	"balsa/log/batch"
)

const (
	ringMin = 4
	// ringMax is the most entries whose headers are in memory: two of Raft's largest AppendEntries.
	ringMax = 2048
	// ringAge is how long the ring keeps a header at least, unless it is full. If it kept them until
	// then, each log that gets a record now and then would take 128 KiB in the end.
	ringAge = 4 * time.Second
)

// slot is the header of an entry and its position in its segment.
type slot struct {
	pos    int64
	header batch.Header
}

// ring holds the headers of the most recent entries. It is empty until the first append, and grows
// with use up to ringMax.
type ring struct {
	slots []slot
	first Index // index of the oldest entry held
	n     int
}

func (r *ring) at(i Index) *slot { return &r.slots[uint64(i)%uint64(len(r.slots))] }

// has returns whether the ring holds entry i.
func (r *ring) has(i Index) bool { return r.n > 0 && i >= r.first && i < r.next() }

func (r *ring) next() Index { return r.first + Index(r.n) }

// push adds entry i. If it does not follow the last entry held, the ring forgets those before.
func (r *ring) push(i Index, s slot) {
	if r.n > 0 && r.next() != i {
		*r = ring{}
	}
	if r.n == 0 {
		r.first = i
	}
	switch {
	case r.n < len(r.slots):
	case r.n < ringMax:
		r.resize(max(ringMin, 2*len(r.slots)))
	default:
		r.first++
		r.n--
	}
	*r.at(i) = s
	r.n++
}

func (r *ring) resize(slots int) {
	resized := ring{slots: make([]slot, slots), first: r.first, n: r.n}
	for i := r.first; i < r.next(); i++ {
		*resized.at(i) = *r.at(i)
	}
	*r = resized
}

// expire drops the entries before i, but keeps the last ringMin. It frees memory if the entries
// before the call took a quarter of the ring or less, so a steady load never resizes it.
func (r *ring) expire(i Index) {
	used := max(r.n, ringMin)
	if r.n > ringMin {
		r.trim(min(i, r.next()-ringMin))
	}
	slots := len(r.slots)
	for slots >= 4*used {
		slots /= 2
	}
	if slots < len(r.slots) {
		r.resize(slots)
	}
}

// truncate drops the entries from i on.
func (r *ring) truncate(i Index) {
	if i <= r.first {
		*r = ring{}
		return
	}
	r.n = min(r.n, int(i-r.first))
}

// trim drops the entries before i.
func (r *ring) trim(i Index) {
	if i >= r.next() {
		*r = ring{}
		return
	}
	if i > r.first {
		r.n -= int(i - r.first)
		r.first = i
	}
}

// search returns the index of the data batch with offset o; false when the ring does not hold it.
func (r *ring) search(o Offset) (Index, bool) {
	if r.n == 0 || r.at(r.first).header.BaseOffset > o {
		return 0, false
	}
	k := sort.Search(r.n, func(k int) bool { return r.at(r.first+Index(k)).header.NextOffset() > o })
	return r.first + Index(k), k < r.n
}
