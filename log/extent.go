package log

import "fmt"

// IndexOf returns the index and the base offset of the batch that contains offset o. For the log
// end offset it returns the next index. Other offsets outside the log are ErrOffsetOutOfRange.
func (l *Log) IndexOf(o Offset) (Index, Offset, error) {
	for {
		v, err := l.view()
		switch {
		case err != nil:
			return 0, 0, err
		case o == v.nextOffset:
			return v.nextIndex, o, nil
		case o < v.firstOffset() || o > v.nextOffset:
			return 0, 0, fmt.Errorf("%w: %d, the log has %d to %d", ErrOffsetOutOfRange, o, v.firstOffset(), v.nextOffset)
		}
		at, err := l.locateOffset(&v, o)
		if err == nil || !l.changedSince(v) {
			return at.index, at.header.BaseOffset, err
		}
	}
}

// SealedOffset returns the offset at which the sealed segments end.
func (l *Log) SealedOffset() Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.active().base
}

// SizeFrom returns the bytes from the batch that contains offset o to the end of the log. An offset
// before the log gives the size of the whole log.
func (l *Log) SizeFrom(o Offset) (int64, error) {
	for {
		v, err := l.view()
		if err != nil || o >= v.nextOffset {
			return 0, err
		}
		var at place
		if o > v.firstOffset() {
			at, err = l.locateOffset(&v, o)
		}
		if err != nil && l.changedSince(v) {
			continue
		}
		bytes := -at.pos
		for k := max(v.byOffset(o), 0); k < len(v.segments); k++ {
			size, _, _ := v.end(k)
			bytes += size
		}
		return bytes, err
	}
}
