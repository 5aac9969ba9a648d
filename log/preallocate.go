package log

import (
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"balsa/log/vfs"
)

const (
	// smallAppend is the size in bytes from which an append preallocates nothing. Zeros would
	// double the bytes that it writes, and the inode update that they save is small beside a write
	// of that size.
	smallAppend = 16 << 10
	// maxPreallocated is the most zeros that a file has behind its data, in bytes.
	maxPreallocated = 256 << 10
	// blockSize is the smallest unit in which file systems give space to a file, in bytes. Zeros up
	// to the end of a block take no space.
	blockSize = 4 << 10
)

// zeros fills preallocated space. It is never written to.
var zeros [maxPreallocated]byte

// preallocation describes the zeros behind the data of the active segment's file. Appends overwrite
// them, so most small appends do not change the file's size, and their fsync writes data only, not
// the inode. Only the writer of the file and recovery know about the zeros: for everybody else a
// segment ends with its data. Guarded by Log.appendMu.
type preallocation struct {
	left       int64 // zeros behind the data, in bytes
	smallBytes int64 // bytes written by small appends since the last preallocation
	// longerOnDisk is set while the file on the disk may be longer than its data. A sealed
	// segment's file must not be.
	longerOnDisk bool
	refused      time.Time // when the disk had no space for zeros; the next attempt is idleAfter later
}

// zerosBehind returns how many zeros to write behind an append of total bytes at pos: twice the
// bytes of small appends since the last preallocation, rounded up to a whole block. So the zeros
// stay in proportion to the small appends, even if large ones come in between, and a log of a few
// records occupies one block.
func (l *Log) zerosBehind(pos, total int64) int64 {
	p := &l.preallocated
	if total >= smallAppend || l.usesJournal.Load() || l.Ephemeral() { // zeros help only an fsync of the segment
		return 0
	}
	p.smallBytes += total
	if total <= p.left || !p.refused.IsZero() && l.now().Sub(p.refused) < idleAfter {
		return 0
	}
	_, _, config := l.activeState()
	end := pos + total + min(2*p.smallBytes, config.PreallocateBytes-blockSize)
	end = min((end+blockSize-1)/blockSize*blockSize, config.SegmentBytes)
	p.smallBytes = 0
	return max(end-pos-total, 0)
}

// writeAt writes l.bufs, which hold total bytes, at pos, and perhaps zeros behind them. If the disk
// has no space for the zeros, it writes the data alone.
func (l *Log) writeAt(h *handle, pos, total int64) error {
	p, more := &l.preallocated, l.zerosBehind(pos, total)
	if more > 0 {
		p.longerOnDisk = true
		l.bufs = append(l.bufs, zeros[:more])
	}
	n, err := h.WritevAt(l.bufs, pos)
	if more > 0 && noSpace(err) {
		l.bufs = l.bufs[:len(l.bufs)-1]
		p.left, p.refused, more = 0, l.now(), 0
		// Zeros that were written must not take the space of others. Unlike the truncation in
		// Log.write, this one needs no fsync: the same data is written to the same place next.
		if err = h.Truncate(pos); err == nil {
			n, err = h.WritevAt(l.bufs, pos)
		}
	}
	if err == nil && int64(n) < total+more {
		err = io.ErrShortWrite
	}
	if err == nil {
		p.left = max(p.left-total, more)
	}
	return err
}

func noSpace(err error) bool { return errors.Is(err, vfs.ErrNoSpace) || errors.Is(err, syscall.EDQUOT) }

// cutPreallocated truncates the active segment's file to its data. The truncation is durable after
// the next fsync. A crash before that brings back zeros at worst, which recovery cuts again; so it
// may run beside an fsync, without syncMu. The caller holds appendMu.
func (l *Log) cutPreallocated() error {
	s, size, _ := l.activeState()
	h, err := s.data.acquire()
	if err != nil {
		return err
	}
	defer h.release()
	if err := s.data.keepTime(l.untimed(s), func() error { return h.cutZeros(size) }); err != nil {
		return fmt.Errorf("cut preallocated space from %s: %w", s.data.path, err)
	}
	l.preallocated.left = 0
	return nil
}

// cutWhenIdle cuts the preallocated space of a log that got no appends for idleAfter, unless it is
// only the rest of a block. The caller holds adminMu.
func (l *Log) cutWhenIdle(now time.Time) error {
	idle, last := &l.idle, l.LastIndex()
	switch {
	case last != idle.last:
		idle.last, idle.appended, idle.preallocated = last, now, true
		return nil
	case !idle.preallocated || now.Sub(idle.appended) < idleAfter:
		return nil
	}
	idle.preallocated = false
	l.appendMu.Lock()
	defer l.appendMu.Unlock()
	l.preallocated.smallBytes = 0
	if l.preallocated.left < blockSize || l.usable() != nil {
		return nil
	}
	return l.cutPreallocated()
}
