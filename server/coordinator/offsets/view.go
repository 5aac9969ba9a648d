package offsets

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"balsa/log"
	"balsa/server/coordinator/group"
)

// View is one partition of the topic. It is not safe for concurrent use.
type View struct {
	items     []item // in the order of their offsets; may include outdated ones
	latest    map[group.Key]log.Offset
	next      log.Offset // the end of the shard's log
	compactAt int        // compact runs when there are this many items

	// gap is the end of the last part of the log whose changes are unknown. A reader that begins
	// before gap needs a record of every key at gap or later. filled means that the view has them.
	gap    log.Offset
	filled bool

	// pending holds the uncommitted keys of each producer. It is only used while the shard's state
	// is unknown.
	pending map[int64]map[group.Key]struct{}
}

// item is one record of the topic: a change of a key.
type item struct {
	offset log.Offset
	time   int64 // ms
	key    group.Key
}

// Entry is an entry of the shard's log.
type Entry struct {
	First   log.Offset // the offset of the first record
	Next    log.Offset // the offset of the next entry; an entry may have more offsets than records
	Time    int64      // ms, when the entry was written
	Records [][]byte   // encoded by package group
}

// New returns the view of an empty log.
func New() *View {
	return &View{latest: map[group.Key]log.Offset{}, pending: map[int64]map[group.Key]struct{}{}}
}

// StartAt tells the view at which offset the log begins. Earlier changes are unknown.
func (v *View) StartAt(start log.Offset) {
	v.next, v.gap = max(v.next, start), max(v.gap, start)
}

// End returns the topic's high watermark: the offset after its last record, or 0 if it is empty.
// Monitors wait until they have read the record before the high watermark, so it must exist.
func (v *View) End() log.Offset {
	if len(v.items) == 0 {
		return 0
	}
	return v.items[len(v.items)-1].offset + 1
}

// Next returns the end of the shard's log. No reader can have a later position.
func (v *View) Next() log.Offset { return v.next }

// Apply adds the next entry. before is the shard's state without the entry, or nil if it is
// unknown.
func (v *View) Apply(e Entry, before *group.State) error {
	if before != nil {
		v.compact(before)
		if len(e.Records) == 0 {
			v.fill(e, before)
			return nil
		}
	}
	var committed []group.Key
	for i, r := range e.Records {
		c, err := group.ReadChange(r)
		if err != nil {
			return fmt.Errorf("offset %d: %w", e.First+log.Offset(i), err)
		}
		it := item{e.First + log.Offset(i), e.Time, c.Key}
		switch c.Kind {
		case group.KeyChanged:
			v.put(it)
		case group.KeyDropped:
			if _, known := v.latest[c.Key]; known || before != nil && before.Has(c.Key) {
				v.put(it)
			}
		case group.KeyPending:
			if before == nil {
				v.addPending(c.ProducerID, c.Key)
			}
		case group.PendingCommitted:
			committed = append(committed, v.takePending(c.ProducerID, before)...)
		case group.PendingAborted:
			delete(v.pending, c.ProducerID)
		case group.NothingChanged:
		}
	}
	v.next = e.Next
	free := e.First + log.Offset(len(e.Records))
	if log.Offset(len(committed)) != e.Next-free {
		// There is no offset for each committed key. The entry has reserved
		// none, the transaction began before the log, or another view reserved offsets here for its
		// missing keys.
		v.gap, v.filled = e.Next, false
		return nil
	}
	for i, k := range committed {
		v.put(item{free + log.Offset(i), e.Time, k})
	}
	return nil
}

// Reserve returns the number of offsets that an entry needs in addition to those of its records. A
// record that commits a transaction changes several keys, and each of them needs an offset.
func Reserve(records [][]byte, s *group.State) (offsets int) {
	for _, r := range records {
		offsets += s.PendingCommitted(r)
	}
	return offsets
}

func (v *View) addPending(producerID int64, k group.Key) {
	if v.pending[producerID] == nil {
		v.pending[producerID] = map[group.Key]struct{}{}
	}
	v.pending[producerID][k] = struct{}{}
}

// takePending returns the keys that a producer commits, in the same order on every replica.
func (v *View) takePending(producerID int64, before *group.State) []group.Key {
	if before != nil {
		return before.Pending(producerID)
	}
	keys := make([]group.Key, 0, len(v.pending[producerID]))
	for k := range v.pending[producerID] {
		keys = append(keys, k)
	}
	delete(v.pending, producerID)
	slices.SortFunc(keys, group.Key.Compare)
	return keys
}

// put appends a record to the topic.
func (v *View) put(it item) {
	if representable(it.key) {
		v.items = append(v.items, it)
		v.latest[it.key] = it.offset
	}
}

// isLatest reports whether an item is the last change of its key.
func (v *View) isLatest(it item) bool { return v.latest[it.key] == it.offset }

// Prepend adds the view of an earlier part of the log. The two parts may overlap.
func (v *View) Prepend(earlier *View) {
	items := make([]item, 0, len(earlier.items)+len(v.items))
	for _, it := range earlier.items {
		if _, later := v.latest[it.key]; !later && earlier.isLatest(it) {
			items = append(items, it)
			v.latest[it.key] = it.offset
		}
	}
	v.items = append(items, v.items...)
	v.next, v.gap = max(v.next, earlier.next), max(v.gap, earlier.gap)
	v.filled, v.pending = false, nil
}

// Missing returns the number of keys that a reader from the start of the topic would miss. To show
// them, write an entry without records that reserves as many offsets, and apply it together with
// the state.
func (v *View) Missing(s *group.State) int {
	if v.gap == 0 || v.filled {
		return 0
	}
	missing := 0
	for range v.missing(s) {
		missing++
	}
	v.filled = missing == 0
	return missing
}

func (v *View) missing(s *group.State) iter.Seq[group.Key] {
	return func(yield func(group.Key) bool) {
		for k := range s.Keys() {
			at, known := v.latest[k]
			if (!known || at < v.gap) && representable(k) && !yield(k) {
				return
			}
		}
	}
}

// fill shows missing keys at the offsets of an entry without records, in the order of their last
// change.
func (v *View) fill(e Entry, s *group.State) {
	v.next = e.Next
	if v.gap == 0 || v.filled {
		return
	}
	var missing []item
	for k := range v.missing(s) {
		missing = append(missing, item{time: lastChange(s, k), key: k})
	}
	slices.SortFunc(missing, func(a, b item) int {
		return cmp.Or(cmp.Compare(a.time, b.time), a.key.Compare(b.key))
	})
	reserved := int(e.Next - e.First)
	for i, it := range missing[:min(reserved, len(missing))] {
		it.offset = e.First + log.Offset(i)
		v.put(it)
	}
	v.filled = reserved >= len(missing)
}

const (
	// maxTombstones bounds the records of deleted keys. The latest ones are kept, as with Kafka's
	// delete.retention.ms.
	maxTombstones = 10_000
	// leastItems is the least number of items for which compact runs.
	leastItems = 100
)

// compact drops outdated items and old tombstones. It runs whenever the number of items has
// doubled.
func (v *View) compact(s *group.State) {
	if len(v.items) < max(v.compactAt, leastItems) {
		return
	}
	kept, tombstones := len(v.items), 0
	for _, it := range slices.Backward(v.items) {
		if !v.isLatest(it) {
			continue
		}
		if !s.Has(it.key) {
			if tombstones++; tombstones > maxTombstones {
				delete(v.latest, it.key)
				continue
			}
		}
		kept--
		v.items[kept] = it
	}
	v.items = slices.Clone(v.items[kept:])
	v.compactAt = 2 * len(v.items)
}
