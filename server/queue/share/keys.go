package share

import (
	"cmp"

	"github.com/google/btree"
)

// keys keeps records of one key in order (share.ordering=key). It knows the key of every undecided
// record in the window, and which records are free: Available now, the first undecided record of
// their key, and no record of the key is Acquired. Keys are not replicated: a new Leader reads the
// records of the window again to learn them.
type keys struct {
	known    Offset // the keys of all undecided records below this offset are known
	byOffset *btree.BTreeG[keyed]
	byKey    *btree.BTreeG[keyed]
	acquired *btree.BTreeG[keyed] // by key
	free     *btree.BTreeG[Offset]
	found    []keyed // reused by placed
}

// keyed is an undecided record. Key 0 means that it has no key and waits for no other record.
type keyed struct {
	offset Offset
	key    uint64
}

func newKeys(start Offset) *keys {
	byKey := func(a, b keyed) bool {
		return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.offset, b.offset)) < 0
	}
	return &keys{
		known:    start,
		byOffset: btree.NewG(degree, func(a, b keyed) bool { return a.offset < b.offset }),
		byKey:    btree.NewG(degree, byKey),
		acquired: btree.NewG(degree, byKey),
		free:     btree.NewOrderedG[Offset](degree),
	}
}

// track adds an undecided record. It becomes free through placed.
func (k *keys) track(r Record) {
	k.byOffset.ReplaceOrInsert(keyed{r.Offset, r.Key})
	if r.Key != 0 {
		k.byKey.ReplaceOrInsert(keyed{r.Offset, r.Key})
	}
}

// firstOf returns the first record of a key in a tree that is ordered by key.
func firstOf(tree *btree.BTreeG[keyed], key uint64) (first Offset, ok bool) {
	tree.AscendGreaterOrEqual(keyed{0, key}, func(r keyed) bool {
		first, ok = r.offset, r.key == key
		return false
	})
	return first, ok
}

// before returns the last undecided record of r's key before r.
func (k *keys) before(r Record) (before Offset, ok bool) {
	k.byKey.DescendLessOrEqual(keyed{r.Offset - 1, r.Key}, func(b keyed) bool {
		before, ok = b.offset, b.key == r.Key
		return false
	})
	return before, ok
}

// busy reports whether a new record of a key has to wait for an earlier one.
func (k *keys) busy(key uint64) bool {
	if key == 0 {
		return false
	}
	_, busy := firstOf(k.byKey, key)
	return busy
}

// placed updates the free records after the state of r's offsets was set.
func (k *keys) placed(p *Partition, r Run) {
	if !r.undecided() && r.First <= k.known {
		k.known = max(k.known, r.Last+1)
	}
	k.found = k.found[:0]
	k.byOffset.AscendRange(keyed{offset: r.First}, keyed{offset: r.Last + 1}, func(record keyed) bool {
		k.found = append(k.found, record)
		return true
	})
	for _, record := range k.found {
		if record.key == 0 {
			k.setFree(record.offset, r.ready())
		} else {
			k.placedKeyed(p, record, r.State)
		}
		if !r.undecided() {
			k.byOffset.Delete(record)
		}
	}
}

// placedKeyed updates the indexes for the key of a record after the record's state was set.
func (k *keys) placedKeyed(p *Partition, record keyed, state State) {
	if state == Acquired {
		k.acquired.ReplaceOrInsert(record)
	} else {
		k.acquired.Delete(record)
	}
	if state != Available && state != Acquired {
		k.byKey.Delete(record)
		k.free.Delete(record.offset)
	}
	if first, ok := firstOf(k.byKey, record.key); ok {
		at, tracked := p.At(first)
		_, busy := firstOf(k.acquired, record.key)
		k.setFree(first, tracked && at.ready() && !busy)
	}
}

func (k *keys) setFree(o Offset, free bool) {
	if free {
		k.free.ReplaceOrInsert(o)
	} else {
		k.free.Delete(o)
	}
}

// missing returns the range, to exclusive, that begins with the first undecided record whose key is
// not known.
func (k *keys) missing(p *Partition) (from, to Offset, ok bool) {
	k.known = max(k.known, p.start)
	for k.known < p.end {
		r, _ := p.At(k.known)
		if r.undecided() {
			return k.known, p.end, true
		}
		k.known = r.Last + 1
	}
	return 0, 0, false
}
