package log

import "balsa/log/vfs"

// largestFolio is the largest unit of the page cache, in bytes. The kernel evicts only whole units.
const largestFolio = 2 << 20

// Evict advises the operating system to drop the entries from first up to end from its page cache.
// They stay readable. Both bounds are rounded down, and bytes that wait for an fsync of their segment
// stay cached. It has an effect only on Linux.
func (l *Log) Evict(first, end Index) {
	v, err := l.view()
	if err != nil {
		return
	}
	first = max(first, v.firstIndex())
	if first >= end {
		return
	}
	last := v.byIndex(end)
	for k := v.byIndex(first); k <= last; k++ {
		s := v.segments[k]
		to, _, _ := v.end(k)
		if k == last {
			to = l.folioOf(s, end)
		}
		l.evictBytes(s, l.folioOf(s, first), to)
	}
}

// folioOf returns the start of a folio at or before entry i in s, or 0 if it finds none. It uses only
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

func (l *Log) evictBytes(s *segment, from, to int64) {
	l.mu.RLock()
	if !l.closed && s == l.active() {
		to = min(to, l.synced) // the kernel would write dirty pages, and keep them anyway
	}
	l.mu.RUnlock()
	h := s.data.acquireIfOpen()
	if h == nil {
		return
	}
	defer h.release()
	if f := vfs.OSFile(h.File); f != nil && from < to {
		evictPages(f, from, to-from)
	}
}
