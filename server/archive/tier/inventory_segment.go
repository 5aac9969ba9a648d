package tier

import (
	"bytes"
	"context"
	"fmt"

	"balsa/log"
	"balsa/server/archive/object"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
)

// listedSegment is the object of a segment that a listing has.
type listedSegment struct {
	catalog.Object
	next log.Offset // 0 if the table cannot be read
	err  error      // the object is damaged or gone
}

// A table is searched in the last firstTail bytes of a segment, and then in ever more, up to
// lastTail.
const firstTail, lastTail = 16 << 10, 64 << 20

// readTable reads the table of a segment without the catalog, which has its position.
func readTable(ctx context.Context, s store.Store, path string) (*object.SegmentTable, error) {
	body, size, err := s.Get(ctx, path, 0, 1)
	if err != nil {
		return nil, err
	}
	_ = body.Close() // only the size is needed
	for length := int64(firstTail); length <= lastTail; length *= 16 {
		tail := make([]byte, min(length, size))
		from := size - int64(len(tail))
		if err := store.ReadAt(ctx, s, path, from, tail); err != nil {
			return nil, err
		}
		if table := findTable(tail, from); table != nil {
			return table, nil
		}
		if from == 0 {
			break
		}
	}
	return nil, fmt.Errorf("read %s: %w: it does not end with a table", path, store.ErrDamaged)
}

// findTable returns the table with which a tail ends, or nil. from is the tail's position in its
// object.
func findTable(tail []byte, from int64) *object.SegmentTable {
	for at := range object.TableStarts(tail) {
		table := new(object.SegmentTable)
		if _, _, err := object.ReadTable(bytes.NewReader(tail[at:]), table); err != nil || len(table.Chunks) == 0 {
			continue
		}
		if last := &table.Chunks[len(table.Chunks)-1]; last.Pos+last.Size() == from+int64(at) {
			return table
		}
	}
	return nil
}

// maxChoices bounds the sums that hasOwn keeps for one offset. Each remnant of an upload doubles
// them.
const maxChoices = 1024

// hasOwn reports whether the segments of the catalog are among those that cover a range. segments
// are ordered by their offsets. With too many remnants it takes any cover for the catalog's.
func hasOwn(a *archivedRange, segments []listedSegment) bool {
	sums := map[log.Offset]map[uint64]bool{a.from: {0: true}} // of the chains that end at an offset
	for _, s := range segments {
		if s.err != nil || s.next > a.to {
			continue
		}
		longer := map[uint64]bool{}
		for offset, chains := range sums {
			if offset < s.Base {
				delete(sums, offset) // no later segment begins that early
			} else if offset < s.next {
				for sum := range chains {
					longer[sum+s.Nonce] = true
				}
			}
		}
		if len(longer) == 0 {
			continue
		}
		for sum := range sums[s.next] {
			longer[sum] = true
		}
		if len(longer) > maxChoices {
			return true
		}
		sums[s.next] = longer
	}
	return sums[a.to][a.nonces]
}

// hole is a range of offsets that no whole segment has.
type hole struct{ from, to log.Offset }

// holes returns the parts of a range that the segments lack. segments are ordered by their offsets.
func holes(from, to log.Offset, segments []listedSegment) (all []hole) {
	for _, s := range segments {
		if s.err != nil || s.Base >= to {
			continue
		}
		if s.Base > from {
			all = append(all, hole{from, s.Base})
		}
		from = max(from, s.next)
	}
	if from < to {
		all = append(all, hole{from, to})
	}
	return all
}
