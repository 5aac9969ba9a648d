package log

import (
	"fmt"

	"balsa/log/vfs"
)

// repair describes the changes that recovery makes to the files of one segment.
type repair struct {
	segment *segment
	mark    indexEntry // the end of the data

	// The data file:
	cut         bool       // there is a torn append behind the data
	onlyZeros   bool       // there are only zeros behind the data
	rewriteData bool       // the data behind from may be in the page cache only
	from        indexEntry // the clean point

	// The index file:
	indexIntact  bool         // nothing has to be written
	indexMissing bool         // the file does not exist
	extraEntries bool         // the file has entries behind the first keep
	keep         int          // how many entries of the file stay
	entries      []indexEntry // the entries that follow them
}

// apply repairs the data file durably, and then the index.
func (rep *repair) apply(syncer Syncer) error {
	if rep.cut && rep.from.mark {
		rep.segment.index.n = rep.keep
		rep.segment.index.unmark()
	}
	if rep.cut || rep.onlyZeros || rep.rewriteData {
		err := rep.segment.data.keepTime(rep.mark.maxTimestamp < 0, func() error { return rep.applyData(syncer) })
		if err != nil {
			return err
		}
	}
	return rep.applyIndex(syncer)
}

func (rep *repair) applyData(syncer Syncer) error {
	h, err := rep.segment.data.acquire()
	if err != nil {
		return err
	}
	defer h.release()
	switch {
	case rep.cut, rep.rewriteData: // the disk may lack an earlier truncation whose fsync failed
		err = h.Truncate(int64(rep.mark.pos))
	case rep.onlyZeros:
		err = h.cutZeros(int64(rep.mark.pos))
	}
	if err != nil {
		return err
	}
	if rep.rewriteData {
		if err := rewrite(h, int64(rep.from.pos), int64(rep.mark.pos)); err != nil {
			return err
		}
		if err := rep.verify(h); err != nil {
			return err
		}
	}
	if !rep.cut && !rep.rewriteData {
		// Only zeros were cut, and they may come back after a crash: see Log.cutPreallocated.
		// Without an fsync for each, many logs open faster.
		return nil
	}
	if err := syncer.Sync(h); err != nil {
		return fmt.Errorf("%w: %w", ErrFailed, err)
	}
	return nil
}

// rewriteChunk is how much rewrite reads and writes at once, in bytes.
const rewriteChunk = 1 << 20

// rewrite writes the bytes from..to-1 of a file again, unchanged. This process or the one before it
// may have had a failed fsync. The kernel then counts the pages as written although the disk lacks
// them, and the next fsync succeeds without writing them.
func rewrite(f vfs.File, from, to int64) error {
	buf := make([]byte, min(to-from, rewriteChunk))
	for from < to {
		part := buf[:min(to-from, rewriteChunk)]
		if _, err := f.ReadAt(part, from); err != nil {
			return fmt.Errorf("read %s: %w", f.Name(), err)
		}
		if _, err := f.WriteAt(part, from); err != nil {
			return fmt.Errorf("rewrite %s: %w", f.Name(), err)
		}
		from += int64(len(part))
	}
	return nil
}

// verify checks the rewritten batches. After a failed fsync the kernel may drop a page, and rewrite
// then gets the disk's old content instead of what the scan saw.
func (rep *repair) verify(f vfs.File) error {
	sc := rep.segment.scanner(f, rep.from, int64(rep.mark.pos))
	for sc.pos < sc.size {
		h, d, err := sc.batch(0)
		if err != nil {
			return err
		}
		if d.reason != nil {
			return fmt.Errorf("%w: %s lost data at byte %d while it was opened: %w", ErrFailed, sc.path, sc.pos, d.reason)
		}
		sc.next(&h)
	}
	return nil
}

func (rep *repair) applyIndex(syncer Syncer) error {
	x := &rep.segment.index
	x.loaded, x.n, x.pending, x.mark = true, rep.keep, rep.entries, rep.mark
	if rep.indexIntact {
		return nil
	}
	if rep.extraEntries {
		h, err := x.file.acquire()
		if err != nil {
			return err
		}
		defer h.release()
		if err := h.Truncate(int64(rep.keep) * entrySize); err != nil {
			return err
		}
	}
	if x.flush(rep.mark) != nil {
		return nil // the disk may be full: the entries stay in memory
	}
	if rep.mark.sealed {
		return x.sync(syncer)
	}
	return nil
}
