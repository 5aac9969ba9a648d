package log

import "balsa/log/vfs"

// largestFolio is the largest unit of the page cache, in bytes. The kernel evicts only whole units.
const largestFolio = 2 << 20

// Evict advises the operating system to drop the entries from first up to end from its page cache.
// They stay readable. Both bounds are rounded down. It has an effect only on Linux.
//
// Bytes that wait for an fsync of their segment stay cached. So Evict returns the entry at which the
// next call should begin.
func (l *Log) Evict(first, end Index) (next Index) {
	v, err := l.view()
	if err != nil {
		return first
	}
	first = max(first, v.firstIndex())
	if first >= end {
		return first
	}
	last := v.byIndex(end)
	for k := v.byIndex(first); k <= last; k++ {
		s := v.segments[k]
		to, _, _ := v.end(k)
		if k == last {
			to = l.folioOf(s, end)
		}
		synced := l.syncedBytes(s)
		s.evict(l.folioOf(s, first), min(to, synced))
		if synced < to {
			return max(first, s.baseIndex)
		}
	}
	return end
}

// folioOf returns the start of a folio at or before entry i in s, or 0 if it finds none. It asks
// the index, because a read of the segment would load pages again.
func (l *Log) folioOf(s *segment, i Index) int64 {
	if i <= s.baseIndex {
		return 0
	}
	e, err := l.lastEntry(s, func(e indexEntry) bool { return int64(e.relIndex) <= s.relIndex(i) })
	if err != nil {
		return 0
	}
	return int64(e.pos) / largestFolio * largestFolio
}

// syncedBytes returns how many bytes of s were fsynced in its file.
func (l *Log) syncedBytes(s *segment) int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if !l.closed && s == l.active() {
		return l.synced
	}
	return s.size
}

// evict evicts the bytes between two positions, if the segment's file is open.
func (s *segment) evict(from, to int64) {
	h := s.data.acquireIfOpen()
	if h == nil {
		return
	}
	defer h.release()
	if f := vfs.OSFile(h.File); f != nil && from < to {
		evictPages(f, from, to-from)
	}
}
