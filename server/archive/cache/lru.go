package cache

import (
	"container/list"
	"time"

	"balsa/server/archive/object"
	"balsa/server/partition/catalog"
)

// key identifies a chunk of a segment, or its table.
type key struct {
	folder catalog.Folder
	object catalog.Object
	chunk  int
}

// item is a table or a chunk.
type item struct {
	key     key
	bytes   int64
	element *list.Element
	loaded  time.Time // zero while it loads
	err     error
	notify  func() // of the reader that waits; nil: it was loaded ahead
	read    bool   // a reader has got it
	readers int    // that use its file now

	content
	ahead int // the window of a reader that reaches it; see loadAhead
}

// content is a loaded table or chunk.
type content struct {
	table *object.SegmentTable
	file  *chunkFile
}

// lru holds items up to a limit. To make room it drops used items, the least recently used
// first. It drops unused items only if that is not enough.
type lru struct {
	limit, bytes int64
	unread       int64 // the bytes of items that no reader has got yet
	items        map[key]*item
	// Each item is in one of these lists of *item. The next to drop is first.
	used, unused list.List
}

func (s *lru) use(it *item) {
	if it.read {
		s.used.MoveToBack(it.element)
		return
	}
	s.unused.Remove(it.element)
	it.read, it.element, s.unread = true, s.used.PushBack(it), s.unread-it.bytes
}

func (s *lru) drop(it *item) {
	s.use(it)
	s.used.Remove(it.element)
	delete(s.items, it.key)
	s.bytes -= it.bytes
}

// abandonedAfter is when an item that was loaded ahead no longer waits for its reader.
const abandonedAfter = 30 * time.Second

// abandon counts the items as read whose readers have not come. They would otherwise keep the room
// that other readers need for loading ahead.
func (s *lru) abandon(now time.Time) {
	for e := s.unused.Front(); e != nil; e = s.unused.Front() {
		it, _ := e.Value.(*item)
		if it.loaded.IsZero() || now.Sub(it.loaded) < abandonedAfter {
			return
		}
		s.use(it)
	}
}

// add adds an item if it can make room. It also returns the files of the items that it has dropped.
func (s *lru) add(it *item, now time.Time) (dropped []*chunkFile, ok bool) {
	s.abandon(now)
	dropped = s.shrink(s.limit-it.bytes, func(old *item) bool { return old.needed(now) })
	if s.bytes > 0 && s.bytes+it.bytes > s.limit {
		return dropped, false
	}
	it.element, s.items[it.key] = s.unused.PushBack(it), it
	s.bytes, s.unread = s.bytes+it.bytes, s.unread+it.bytes
	return dropped, true
}

// shrink drops items until the rest has at most the given bytes, or must stay. It returns the files
// of the dropped items.
func (s *lru) shrink(bytes int64, stays func(*item) bool) (dropped []*chunkFile) {
	for _, order := range [...]*list.List{&s.used, &s.unused} {
		for e := order.Front(); e != nil && s.bytes > bytes; {
			old, _ := e.Value.(*item)
			if e = e.Next(); stays(old) {
				continue
			}
			if s.drop(old); old.file != nil {
				dropped = append(dropped, old.file)
			}
		}
	}
	return dropped
}

// needed reports whether the item must stay. Many readers could otherwise drop each other's chunks
// before any of them is read.
func (it *item) needed(now time.Time) bool {
	return it.loaded.IsZero() || it.readers > 0 ||
		it.notify != nil && !it.read && it.err == nil && now.Sub(it.loaded) < unreadTimeout
}
