package log

import (
	"errors"
	"fmt"
	"io"
	"sync"
)

// errIndexDamaged means that an index has to be rebuilt. It is never returned to callers of the
// package.
var errIndexDamaged = errors.New("index damaged")

// errRemoved means that the segment was removed from the log. Readers then take a new view.
var errRemoved = errors.New("segment removed")

// index is a segment's sparse index: a file of entries, and in memory the entries whose data is not
// durable yet. Searches read the file and cache nothing, so that an idle log costs no memory.
type index struct {
	file lazyFile
	base Offset

	mu      sync.Mutex
	loaded  bool // n and mark are known
	n       int  // entries in the file, without the mark behind them
	pending []indexEntry
	version int        // counts truncations and rebuilds
	dirty   int        // entries written since the last fsync of the file
	mark    indexEntry // the mark behind the entries of the file
}

func (x *index) init(on disk, path string, base Offset) {
	x.file = lazyFile{disk: on, path: path}
	x.base = base
}

// add adds entries whose data was written but is not durable yet.
func (x *index) add(entries []indexEntry) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.pending = append(x.pending, entries...)
}

// flush writes the entries of batches before mark.pos, and then the mark. The data up to there must
// be durable. If it fails the entries stay in memory; an incomplete index does no harm.
func (x *index) flush(mark indexEntry) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.flushLocked(mark)
}

func (x *index) flushLocked(mark indexEntry) error {
	k := 0
	for k < len(x.pending) && x.pending[k].pos < mark.pos {
		k++
	}
	buf := make([]byte, (k+1)*entrySize)
	for i, e := range x.pending[:k] {
		e.encode(buf[i*entrySize:], x.base, x.n+i)
	}
	mark.mark = true
	mark.encode(buf[k*entrySize:], x.base, x.n+k)
	h, err := x.acquire()
	if err != nil {
		return fmt.Errorf("write index: %w", err)
	}
	defer h.release()
	if _, err := h.WriteAt(buf, int64(x.n)*entrySize); err != nil {
		return fmt.Errorf("write index: %w", err)
	}
	x.n += k
	x.dirty += k + 1
	x.mark = mark
	if x.pending = x.pending[k:]; len(x.pending) == 0 {
		x.pending = nil
	}
	return nil
}

// acquire opens the file to change it. Searches do not open a file without entries, so nobody else
// notices that such a file was deleted: then it is created again. The caller holds mu.
func (x *index) acquire() (*handle, error) {
	h, err := x.file.acquire()
	if x.n > 0 || !isNotExist(err) {
		return h, err
	}
	file, err := createEmpty(x.file.disk, x.file.path)
	if err != nil {
		return nil, err
	}
	x.file.replace(file)
	return x.file.acquire()
}

// sync fsyncs the index file.
func (x *index) sync(syncer Syncer) error {
	h, err := x.file.acquire()
	if err != nil {
		return fmt.Errorf("sync index: %w", err)
	}
	defer h.release()
	x.mu.Lock()
	dirty := x.dirty
	x.mu.Unlock()
	if err := syncer.Sync(h); err != nil {
		return fmt.Errorf("sync index: %w", err)
	}
	x.mu.Lock()
	x.dirty -= dirty
	x.mu.Unlock()
	return nil
}

// truncate durably removes the entries from pos on, and the mark. It comes before the truncation of
// the data, so that the index never refers to data that is gone.
func (x *index) truncate(pos int64, syncer Syncer) error {
	v, err := x.view()
	if err != nil {
		return err
	}
	defer v.release()
	keep, err := v.search(func(e indexEntry) bool { return int64(e.pos) < pos })
	if err != nil {
		return err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.version != v.version {
		return errIndexDamaged // it was rebuilt in a new file since the view was taken: withIndex tries again
	}
	keep++
	x.version++
	x.pending = append([]indexEntry(nil), x.pending[:max(0, min(keep-x.n, len(x.pending)))]...)
	x.n = min(x.n, keep)
	x.mark = indexEntry{mark: true, maxTimestamp: -1}
	h, err := x.acquire()
	if err != nil {
		return fmt.Errorf("truncate index: %w", damaged(err))
	}
	defer h.release()
	if err := h.Truncate(int64(x.n) * entrySize); err != nil {
		return fmt.Errorf("truncate index: %w", err)
	}
	if err := syncer.Sync(h); err != nil {
		return fmt.Errorf("truncate index: %w", err)
	}
	x.dirty = 0
	return nil
}

// unmark removes the mark before bytes behind it are cut from the data, and returns it. If the
// process ends or the fsync fails, the missing mark makes the next Open complete the truncation. It
// needs no fsync itself: after a power cut, Open sees the data as it is on the disk. A failure is
// ignored, because the bytes have to be cut all the same.
func (x *index) unmark() indexEntry {
	x.mu.Lock()
	defer x.mu.Unlock()
	mark := x.mark
	x.mark = indexEntry{}
	if h, err := x.acquire(); err == nil {
		_ = h.Truncate(int64(x.n) * entrySize)
		h.release()
	}
	return mark
}

// load reads the seal of a sealed segment's index, and finds out how many entries it has. The
// caller holds mu.
func (x *index) load() error {
	h, err := x.file.acquire()
	if err != nil {
		return damaged(err)
	}
	defer h.release()
	size, err := h.Size()
	if err != nil {
		return err
	}
	slots := int(size / entrySize)
	if slots == 0 || size%entrySize != 0 {
		return errIndexDamaged
	}
	var buf [entrySize]byte
	if _, err := h.ReadAt(buf[:], int64(slots-1)*entrySize); err != nil {
		return damaged(err)
	}
	seal, ok := decodeEntry(buf[:], x.base, slots-1)
	if !ok || !seal.sealed {
		return errIndexDamaged
	}
	x.n, x.loaded, x.mark = slots-1, true, seal
	return nil
}

// damaged returns errIndexDamaged for the errors of a missing or short file, and other errors
// unchanged.
func damaged(err error) error {
	if errors.Is(err, io.EOF) || isNotExist(err) {
		return errIndexDamaged
	}
	return err
}
