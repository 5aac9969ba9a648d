package delivery

import (
	"cmp"
	"slices"

	"balsa/log"
	"balsa/server/queue/share"
)

// pieces are the parts of the log that one acquisition has read. They are a lanes.Source.
type pieces struct {
	all       []readBatches // ascending, without overlap
	bytes     int           // of all
	current   int           // the piece that Batches has returned last
	bytesLeft int           // that the response has room for
	anySize   bool          // the next batch is admitted whatever its size (KIP-74)
	// reopen adds the piece with an offset if that needs no read.
	reopen func(log.Offset) bool
}

// readBatches is one piece.
type readBatches struct {
	scanned
	admitted []bool // for each batch
}

func (p *readBatches) last() log.Offset { return p.batches[len(p.batches)-1].Last }

// search returns the index of the first piece that ends at or after an offset.
func (p *pieces) search(o log.Offset) int {
	i, _ := slices.BinarySearchFunc(p.all, o, func(piece readBatches, o log.Offset) int { return cmp.Compare(piece.last(), o) })
	return i
}

// unread returns the end of the offsets from one on that no piece has, but at most end. continues says
// that a piece ends right before them.
func (p *pieces) unread(from, end log.Offset) (to log.Offset, continues bool) {
	i := p.search(from)
	if i < len(p.all) {
		end = min(end, p.all[i].batches[0].First)
	}
	return end, i > 0 && p.all[i-1].last()+1 == from
}

// add adds a piece, unless it is empty or overlaps another.
func (p *pieces) add(found scanned) bool {
	if len(found.batches) == 0 {
		return false
	}
	piece := readBatches{found, make([]bool, len(found.batches))}
	i := p.search(found.batches[0].First)
	if i < len(p.all) && p.all[i].batches[0].First <= piece.last() {
		return false
	}
	p.all, p.bytes = slices.Insert(p.all, i, piece), p.bytes+len(found.data)
	return true
}

// Batches implements lanes.Source.
func (p *pieces) Batches(o log.Offset) []share.Batch {
	has := func() bool {
		p.current = p.search(o)
		return p.current < len(p.all) && p.all[p.current].batches[0].First <= o
	}
	if !has() && !(p.reopen(o) && has()) {
		return nil
	}
	return p.all[p.current].batches
}

// Admit implements lanes.Source.
func (p *pieces) Admit(i int) bool {
	piece := &p.all[p.current]
	if piece.admitted[i] || piece.batches[i].Skip {
		return true
	}
	size := len(piece.batch(i))
	if size > p.bytesLeft && !p.anySize {
		return false
	}
	piece.admitted[i], p.bytesLeft, p.anySize = true, p.bytesLeft-size, false
	return true
}

// records returns the batches that contain acquired records. acquired is in ascending order. Unless cut
// is nil, it returns what to send of a batch.
func (p *pieces) records(acquired []share.Acquisition, cut func(*scanned, int, []share.Acquisition) []byte) []byte {
	var parts [][]byte
	for i := range p.all {
		piece := &p.all[i]
		for j, b := range piece.batches {
			for len(acquired) > 0 && acquired[0].Last < b.First {
				acquired = acquired[1:]
			}
			switch {
			case len(acquired) == 0 || acquired[0].First > b.Last || b.Skip:
			case cut != nil:
				parts = append(parts, cut(&piece.scanned, j, acquired))
			default:
				parts = append(parts, piece.batch(j))
			}
		}
	}
	return slices.Concat(parts...)
}
