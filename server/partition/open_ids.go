package partition

import (
	"slices"

	"balsa/log"
	"balsa/protocol/rules/bounds"
)

// openIDs remembers the ids of records until they are done (queue.deduplication.until=done). Its owner
// provides the locking.
//
// Nobody tells it when a record is done. A lookup asks, so an id is free at once. The memory is freed
// later, by prune.
type openIDs struct {
	done   func(log.Offset) bool
	memory *bounds.Account
	ids    map[recordID]storedRecord
	order  []recordID // the keys of ids, in the order in which prune looks at them
	peak   int        // the most entries that this map has had
}

// find returns the record with this id, unless it is done.
func (o *openIDs) find(id recordID) (storedRecord, bool) {
	s, ok := o.ids[id]
	return s, ok && !o.done(s.offset)
}

// add remembers a record. If its id is known already, this record counts from now on.
func (o *openIDs) add(id recordID, s storedRecord) {
	if o.ids == nil {
		o.ids = map[recordID]storedRecord{}
	}
	if _, known := o.ids[id]; !known {
		o.order = append(o.order, id)
		o.memory.Add(1)
	}
	o.ids[id] = s
	o.peak = max(o.peak, len(o.ids))
}

// free makes an id count as done, unless it belongs to another record by now.
func (o *openIDs) free(id recordID, offset log.Offset) {
	if s, ok := o.ids[id]; ok && s.offset == offset {
		o.ids[id] = storedRecord{offset: noOffset} // below the log start
	}
}

// prune looks at the next n ids, and forgets those whose records are done. It returns their number.
func (o *openIDs) prune(n int) (freed int) {
	for range min(n, len(o.order)) {
		id := o.order[0]
		if o.order = o.order[1:]; o.done(o.ids[id].offset) {
			delete(o.ids, id)
			freed++
		} else {
			o.order = append(o.order, id)
		}
	}
	o.memory.Add(-int64(freed))
	return freed
}

// A sweep looks at sweepStep ids, and at up to sweepSteps times as many while it finds done ones.
// Producers wait meanwhile.
const (
	sweepStep  = 4096
	sweepSteps = 32
)

// sweep frees memory without producers.
func (o *openIDs) sweep() {
	for range sweepSteps {
		if o.prune(sweepStep) == 0 {
			break
		}
	}
	if len(o.ids) >= o.peak/8 {
		return
	}
	smaller := make(map[recordID]storedRecord, len(o.ids)) // a map keeps the memory of deleted entries
	for _, id := range o.order {
		smaller[id] = o.ids[id]
	}
	o.ids, o.order, o.peak = smaller, slices.Clone(o.order), len(smaller)
}

// clear forgets all ids.
func (o *openIDs) clear() {
	o.memory.Add(-int64(len(o.ids)))
	o.ids, o.order, o.peak = nil, nil, 0
}
