package partition

import (
	"crypto/sha256"
	"slices"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/queueing"
)

// DeduplicationHeader is the header with which a producer says that records are the same message. A
// record whose header is empty is never taken for a repeated one.
const DeduplicationHeader = "balsa.deduplication.id"

// recordID identifies a message: the first half of the SHA-256 of its deduplication id. Records with
// the zero value have no id.
type recordID [16]byte

// idOf returns the id of a record. With content, a record without DeduplicationHeader has the
// SHA-256 of its value as id, in hexadecimal digits.
func idOf(r *batch.Record, content bool) recordID {
	for _, h := range r.Headers {
		if string(h.Key) != DeduplicationHeader {
			continue
		}
		if len(h.Value) == 0 {
			return recordID{}
		}
		return digest(h.Value)
	}
	if !content {
		return recordID{}
	}
	return digest(queueing.ContentID(r.Value))
}

// forGroup returns the id of a record that only one group gets. It must not stand in for a record
// that other groups need. With an empty group, the id stays.
func (id recordID) forGroup(group string) recordID {
	if group == "" || id == (recordID{}) {
		return id
	}
	return digest(append(id[:], group...))
}

func digest(id []byte) recordID {
	sum := sha256.Sum256(id)
	return recordID(sum[:])
}

// recentIDs remembers the ids of the records of a time window, with their offsets. Its owner
// provides the time, in ms since 1970, and the locking.
//
// The ids are in several maps, each for a part of the window. A map is dropped as a whole when all
// of its ids are too old, so nothing is deleted one by one, and the memory is freed.
type recentIDs struct {
	window int64 // ms
	memory *bounds.Account
	parts  []idPart // oldest first
}

type idPart struct {
	ids           map[recordID]storedRecord
	first, newest int64 // the time of its first record, and the latest time of all
}

// storedRecord is the place of a record, and when the broker received it.
type storedRecord struct {
	offset log.Offset
	time   int64
}

// windowParts is the number of maps for a window.
const windowParts = 4

// find returns the record with this id that the broker received in the window before now.
func (r *recentIDs) find(id recordID, now int64) (storedRecord, bool) {
	for i := range r.parts {
		if s, ok := r.parts[len(r.parts)-1-i].ids[id]; ok {
			return s, now-s.time < r.window
		}
	}
	return storedRecord{}, false
}

// add remembers a record. If its id is known already, this record counts from now on.
func (r *recentIDs) add(id recordID, s storedRecord) {
	n := len(r.parts)
	if n == 0 || s.time-r.parts[n-1].first > r.window/windowParts {
		r.parts = append(r.parts, idPart{ids: map[recordID]storedRecord{}, first: s.time, newest: s.time})
		n++
	}
	part := &r.parts[n-1]
	before := len(part.ids)
	part.ids[id] = s
	part.newest = max(part.newest, s.time)
	r.memory.Add(int64(len(part.ids) - before))
}

// expire frees the memory of ids that are older than the window.
func (r *recentIDs) expire(now int64) {
	r.drop(func(p idPart) bool { return now-p.newest >= r.window })
}

// shift adds ms to the times of all records.
func (r *recentIDs) shift(ms int64) {
	for i := range r.parts {
		part := &r.parts[i]
		part.first, part.newest = part.first+ms, part.newest+ms
		for id, s := range part.ids {
			part.ids[id] = storedRecord{s.offset, s.time + ms}
		}
	}
}

// clear forgets all ids.
func (r *recentIDs) clear() { r.drop(func(idPart) bool { return true }) }

func (r *recentIDs) drop(old func(idPart) bool) {
	r.parts = slices.DeleteFunc(r.parts, func(p idPart) bool {
		if !old(p) {
			return false
		}
		r.memory.Add(-int64(len(p.ids)))
		return true
	})
}
