package log

import (
	"fmt"
	"sort"

	"balsa/log/batch"
)

// segment is one file of batches with its indexes. All segments but the last are sealed: complete,
// durable and unchanging.
type segment struct {
	name      segmentName
	base      Offset
	baseIndex Index
	data      lazyFile
	index     index
	txns      txnIndex

	// size and maxTimestamp are guarded by Log.mu while the segment is active, and constant
	// afterwards.
	size         int64
	maxTimestamp int64 // largest of the data batches, ms; NoTimestamp when none has one. Valid if timeKnown.
	timeKnown    bool

	firstTimestamp int64 // of the first data batch, ms; unknownTimestamp until it is needed. Guarded by Log.appendMu.

	usage usage // see Reclaim
}

func newSegment(on disk, dir string, name segmentName, baseIndex Index) *segment {
	s := &segment{name: name, base: name.offset, baseIndex: baseIndex, maxTimestamp: batch.NoTimestamp}
	s.data = lazyFile{disk: on, path: name.dataFile(dir), keepUnsynced: true}
	s.index.init(on, name.indexFile(dir), name.offset)
	s.txns.init(on, name.txnFile(dir), name.offset)
	return s
}

// create creates the segment's files, empty. They are durable after a SyncDir.
func (s *segment) create() error {
	for _, f := range []*lazyFile{&s.data, &s.index.file} {
		file, err := createEmpty(f.disk, f.path)
		if err != nil {
			return fmt.Errorf("create segment: %w", err)
		}
		f.replace(file)
	}
	s.index.loaded = true
	return nil
}

// remove closes the files, also if it fails, and deletes them. Readers that have them open can go
// on.
func (s *segment) remove() error {
	s.retire(errRemoved)
	for _, f := range []*lazyFile{&s.data, &s.index.file, &s.txns.file} {
		if err := removeIfThere(f.disk, f.path); err != nil {
			return err
		}
	}
	return nil
}

func (s *segment) retire(why error) {
	s.data.retire(why)
	s.index.file.retire(why)
	s.txns.file.retire(why)
}

// rel returns o relative to the segment's base offset.
func (s *segment) rel(o Offset) int64 { return int64(o - s.base) }

// relIndex returns i relative to the index of the segment's first entry.
func (s *segment) relIndex(i Index) int64 { return int64(i - s.baseIndex) }

// view is the extent of the log at one moment. Its segments may be deleted while it is used. Then
// Log.generation has changed, and the reader takes a new view.
type view struct {
	segments   []*segment
	size       int64 // of the last segment
	nextIndex  Index
	nextOffset Offset
	generation uint64
}

func (l *Log) view() (view, error) {
	l.activity.Add(1)
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return view{}, ErrClosed
	}
	return view{l.segments, l.active().size, l.nextIndex, l.nextOffset, l.generation}, nil
}

// changedSince returns whether segments or entries were removed after v was taken.
func (l *Log) changedSince(v view) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.generation != v.generation && !l.closed
}

func (v *view) firstIndex() Index   { return v.segments[0].baseIndex }
func (v *view) firstOffset() Offset { return v.segments[0].base }

// byOffset returns the position in v.segments of the segment whose range contains offset o.
func (v *view) byOffset(o Offset) int {
	return sort.Search(len(v.segments), func(k int) bool { return v.segments[k].base > o }) - 1
}

// byIndex returns the position in v.segments of the segment whose range contains entry i.
func (v *view) byIndex(i Index) int {
	return sort.Search(len(v.segments), func(k int) bool { return v.segments[k].baseIndex > i }) - 1
}

// end returns the size of segment k, and the index and offset that follow it.
func (v *view) end(k int) (size int64, next Index, offset Offset) {
	if k == len(v.segments)-1 {
		return v.size, v.nextIndex, v.nextOffset
	}
	return v.segments[k].size, v.segments[k+1].baseIndex, v.segments[k+1].base
}
