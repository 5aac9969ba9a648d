package log

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"path"
)

// Checkpoint is the caller's state at an index. With it a log opens without reading all its data.
// State is opaque to the log; Open returns it as it was saved.
type Checkpoint struct {
	Index Index // last index covered by State; never beyond DurableIndex
	State []byte
}

const (
	checkpointName  = "checkpoint"
	checkpointMagic = "balsackp"
	// Version 1 has no fields for compaction.
	checkpointVersion = 2

	flagReset     = 1 // a reset is not finished: all segments are to be deleted
	flagIndexName = 1 // of a segment: its name contains its base index
)

// checkpointFile is the content of the checkpoint file.
type checkpointFile struct {
	Checkpoint
	reset      bool
	nextOffset Offset // the offset after entry Index
	epoch      Epoch  // of entry Index
	prevEpoch  Epoch  // of the entry before the first segment
	cleanedTo  Offset // see Log.CleanedTo
	segments   []checkpointSegment
	epochs     epochs // up to Index
	// pieces follow State in the file; nil: none. They have pieceBytes bytes together.
	pieces     iter.Seq[[]byte]
	pieceBytes int
}

// checkpointSegment is a segment that begins at or before entry Index+1.
type checkpointSegment struct {
	name      segmentName
	baseIndex Index
	size      int64 // of a sealed segment; -1 of the active one
}

const (
	checkpointHeaderLen  = 8 + 2 + 2 + 8 + 8 + 4 + 4 + 4 + 4 + 4 // of version 1
	checkpointSegmentLen = 8 + 8 + 8 + 4                         // of version 1
	checkpointEpochLen   = 4 + 8 + 8
)

// maxCheckpointBuffer bounds the buffer for writing a checkpoint. A smaller file takes one write.
const maxCheckpointBuffer = 1 << 20

func (c *checkpointFile) encode() []byte {
	var b bytes.Buffer
	_ = c.write(&b) // a Buffer does not fail
	return b.Bytes()
}

// write writes the file: the header, the state and the checksum of both.
func (c *checkpointFile) write(to io.Writer) error {
	header, sum := c.header(), crc32.New(castagnoli)
	buffered := bufio.NewWriterSize(to, min(len(header)+len(c.State)+c.pieceBytes+crc32.Size, maxCheckpointBuffer))
	w, written := io.MultiWriter(sum, buffered), 0
	_, _ = w.Write(header) // Flush reports the first error
	_, _ = w.Write(c.State)
	if c.pieces != nil {
		for piece := range c.pieces {
			if _, err := w.Write(piece); err != nil {
				return err
			}
			written += len(piece)
		}
	}
	if written != c.pieceBytes {
		return fmt.Errorf("the state had %d bytes at first, and then %d", c.pieceBytes, written)
	}
	_, _ = buffered.Write(sum.Sum(nil))
	return buffered.Flush()
}

// header returns the bytes before the state.
func (c *checkpointFile) header() []byte {
	be := binary.BigEndian
	b := make([]byte, 0, checkpointHeaderLen+8+len(c.segments)*(checkpointSegmentLen+4)+len(c.epochs)*checkpointEpochLen)
	b = append(b, checkpointMagic...)
	b = be.AppendUint16(b, checkpointVersion)
	flags := uint16(0)
	if c.reset {
		flags |= flagReset
	}
	b = be.AppendUint16(b, flags)
	b = be.AppendUint64(b, uint64(c.Index))
	b = be.AppendUint64(b, uint64(c.nextOffset))
	b = be.AppendUint32(b, uint32(c.epoch))
	b = be.AppendUint32(b, uint32(c.prevEpoch))
	b = be.AppendUint32(b, uint32(len(c.segments)))
	b = be.AppendUint32(b, uint32(len(c.epochs)))
	b = be.AppendUint32(b, uint32(len(c.State)+c.pieceBytes))
	b = be.AppendUint64(b, uint64(c.cleanedTo))
	for _, s := range c.segments {
		b = be.AppendUint64(b, uint64(s.name.offset))
		b = be.AppendUint64(b, uint64(s.baseIndex))
		b = be.AppendUint64(b, uint64(s.size))
		flags := uint32(0)
		if s.name.index != 0 {
			flags |= flagIndexName
		}
		b = be.AppendUint32(b, flags)
		b = be.AppendUint32(b, s.name.generation)
	}
	for _, e := range c.epochs {
		b = be.AppendUint32(b, uint32(e.Epoch))
		b = be.AppendUint64(b, uint64(e.Index))
		b = be.AppendUint64(b, uint64(e.Offset))
	}
	return b
}

// parseCheckpoint is the inverse of encode. It checks version, lengths and checksum. The State of
// the result is a part of b.
func parseCheckpoint(b []byte) (*checkpointFile, error) {
	be := binary.BigEndian
	if len(b) < checkpointHeaderLen+4 || string(b[:8]) != checkpointMagic {
		return nil, fmt.Errorf("file of %d bytes is not a checkpoint", len(b))
	}
	body := b[:len(b)-4]
	if sum := crc32.Checksum(body, castagnoli); sum != be.Uint32(b[len(body):]) {
		return nil, fmt.Errorf("checksum is %08x, file says %08x", sum, be.Uint32(b[len(body):]))
	}
	version, segmentLen := be.Uint16(b[8:]), int64(checkpointSegmentLen)
	if version == 0 || version > checkpointVersion {
		return nil, fmt.Errorf("version %d is unknown", version)
	}
	c := &checkpointFile{
		Checkpoint: Checkpoint{Index: Index(be.Uint64(b[12:]))},
		reset:      be.Uint16(b[10:])&flagReset != 0,
		nextOffset: Offset(be.Uint64(b[20:])),
		epoch:      Epoch(be.Uint32(b[28:])),
		prevEpoch:  Epoch(be.Uint32(b[32:])),
	}
	segments, epochs, state := int64(be.Uint32(b[36:])), int64(be.Uint32(b[40:])), int64(be.Uint32(b[44:]))
	p := body[checkpointHeaderLen:]
	if version > 1 {
		if segmentLen += 4; len(p) < 8 {
			return nil, fmt.Errorf("file of %d bytes is not a checkpoint", len(b))
		}
		c.cleanedTo, p = Offset(be.Uint64(p)), p[8:]
	}
	if segments == 0 || int64(len(p)) != segments*segmentLen+epochs*checkpointEpochLen+state {
		return nil, fmt.Errorf("%d segments, %d epochs and %d bytes of state do not make %d bytes", segments, epochs, state, len(p))
	}
	for ; segments > 0; segments-- {
		s := checkpointSegment{
			name:      segmentName{offset: Offset(be.Uint64(p))},
			baseIndex: Index(be.Uint64(p[8:])),
			size:      int64(be.Uint64(p[16:])),
		}
		if be.Uint32(p[24:])&flagIndexName != 0 {
			s.name.index = s.baseIndex
		}
		if version > 1 {
			s.name.generation = be.Uint32(p[28:])
		}
		c.segments = append(c.segments, s)
		p = p[segmentLen:]
	}
	for ; epochs > 0; epochs-- {
		c.epochs = append(c.epochs, EpochStart{
			Epoch: Epoch(be.Uint32(p)), Index: Index(be.Uint64(p[4:])), Offset: Offset(be.Uint64(p[12:])),
		})
		p = p[checkpointEpochLen:]
	}
	if state > 0 {
		c.State = p[:state:state]
	}
	return c, nil
}

// resetCheckpoint returns the checkpoint of an emptied log. Its reset flag makes Open finish the
// reset.
func resetCheckpoint(i Index, o Offset, prev Epoch, state []byte) *checkpointFile {
	return &checkpointFile{
		Checkpoint: Checkpoint{Index: i - 1, State: state},
		reset:      true,
		nextOffset: o,
		cleanedTo:  o,
		epoch:      prev,
		prevEpoch:  prev,
		segments:   []checkpointSegment{{name: segmentName{offset: o}, baseIndex: i, size: -1}},
	}
}

// open returns the segment. It does not touch the files.
func (s checkpointSegment) open(on disk, dir string) *segment {
	return newSegment(on, dir, s.name, s.baseIndex)
}

// SaveCheckpoint replaces the saved checkpoint atomically and durably. c.Index must lie between
// FirstIndex-1 and DurableIndex.
func (l *Log) SaveCheckpoint(c Checkpoint) error { return l.saveCheckpoint(c, nil, 0) }

// StreamCheckpoint is SaveCheckpoint for a state that need not be in memory as a whole: c.State is
// its beginning, and the pieces of rest follow. It returns the size of rest.
//
// The file has the size before the state. So rest is read twice, and must yield the same bytes both
// times. It may reuse the memory of a piece.
func (l *Log) StreamCheckpoint(c Checkpoint, rest iter.Seq[[]byte]) (size int, err error) {
	for piece := range rest {
		size += len(piece)
	}
	return size, l.saveCheckpoint(c, rest, size)
}

func (l *Log) saveCheckpoint(c Checkpoint, pieces iter.Seq[[]byte], pieceBytes int) error {
	l.adminMu.Lock()
	defer l.adminMu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	if l.discarded.Load() {
		return nil
	}
	if active, _, _ := l.activeState(); active.data.replaced() { // the checkpoint would not fit the other file
		return fmt.Errorf("save checkpoint of %s: %s was replaced by another file", l.dir, active.data.path)
	}
	next, err := l.OffsetOf(c.Index + 1)
	if err != nil {
		return fmt.Errorf("save checkpoint of %s at %d: %w", l.dir, c.Index, err)
	}
	if err := l.flushAborted(next); err != nil {
		return fmt.Errorf("save checkpoint of %s: aborted transactions: %w", l.dir, err)
	}
	file, err := l.newCheckpointFile(c, next, nil)
	if err != nil {
		return fmt.Errorf("save checkpoint of %s: %w", l.dir, err)
	}
	file.pieces, file.pieceBytes = pieces, pieceBytes
	if err := l.writeCheckpoint(file); err != nil {
		return fmt.Errorf("save checkpoint of %s: %w", l.dir, err)
	}
	l.saved = c.Index
	return nil
}

// newCheckpointFile returns the checkpoint file for c; next is the offset after entry c.Index.
// segments is the log's new list of segments; nil means the current one. Segments and epochs behind
// c.Index are left out, because a truncation may remove them, and they would then seem to be lost.
func (l *Log) newCheckpointFile(c Checkpoint, next Offset, segments []*segment) (*checkpointFile, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if segments == nil {
		segments = l.segments
	}
	if c.Index > l.durable {
		return nil, fmt.Errorf("entry %d is not durable, the last durable entry is %d", c.Index, l.durable)
	}
	file := &checkpointFile{
		Checkpoint: c,
		nextOffset: next,
		epoch:      l.epochs.at(c.Index, l.prevEpoch),
		prevEpoch:  l.prevEpoch,
		cleanedTo:  l.cleanedTo,
		epochs:     l.epochs.truncate(c.Index + 1),
	}
	for k, s := range segments {
		if k > 0 && s.baseIndex > c.Index+1 {
			break
		}
		size := int64(-1)
		if k+1 < len(segments) && segments[k+1].baseIndex <= c.Index+1 {
			size = s.size // sealed, and no truncation reaches before c.Index
		}
		file.segments = append(file.segments, checkpointSegment{s.name, s.baseIndex, size})
	}
	l.absent.addTo(file, segments[0])
	return file, nil
}

func (l *Log) writeCheckpoint(c *checkpointFile) error { return writeCheckpoint(l.fs, l.dir, c) }

func checkpointPath(dir string) string { return path.Join(dir, checkpointName) }
