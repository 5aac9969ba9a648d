package batch

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
)

// walk checks the records of a batch one after another, without decoding them into Records.
type walk struct {
	base         int64 // base timestamp
	count        int32
	withoutKey   int32
	minTimestamp int64
	maxTimestamp int64
	prefixes     []string // Limits.HeaderPrefixes
	hasPrefix    bool
	maxInflated  int64 // Limits.MaxInflatedRecord
	in           Inspection
	// With sparse, offset deltas only have to rise, up to lastDelta. nextDelta is the lowest for the next record.
	sparse               bool
	nextDelta, lastDelta int64
}

// all checks the records of a batch. limit is Limits.MaxInflate.
func (w *walk) all(c Codec, payload []byte, limit int64) error {
	if c == CodecNone {
		return w.slice(payload)
	}
	if limit <= 0 {
		limit = DefaultMaxInflate
	}
	return w.compressed(c, payload, limit)
}

// takeDelta says whether record seq may have an offset delta.
func (w *walk) takeDelta(delta int64, seq int32) bool {
	if !w.sparse {
		return delta == int64(seq)
	}
	ok := w.nextDelta <= delta && delta <= w.lastDelta
	w.nextDelta = delta + 1
	return ok
}

// maxHeaders bounds the headers of a record. An empty one takes two bytes before compression, but
// 48 when it is decoded, so a few kilobytes could take all memory of a reader.
const maxHeaders = 100_000

func tooManyHeaders(seq int32, headers int64) error {
	return fmt.Errorf("%w: record %d has %d headers, at most %d allowed", ErrInvalidRecord, seq, headers, maxHeaders)
}

// maxPrefixBytes bounds each of Limits.HeaderPrefixes.
const maxPrefixBytes = 64

// headerKey looks at a header. p begins with its key, including the length.
func (w *walk) headerKey(p []byte) {
	n, at := varint(p, 0)
	for _, prefix := range w.prefixes {
		if at >= 0 && n >= int64(len(prefix)) && len(p)-at >= len(prefix) && string(p[at:at+len(prefix)]) == prefix {
			w.hasPrefix = true
		}
	}
}

// slice checks uncompressed records, which must fill p.
func (w *walk) slice(p []byte) error {
	if int64(w.count)*minRecordLen > int64(len(p)) {
		return fmt.Errorf("%w: %d records in %d bytes", ErrInvalidRecord, w.count, len(p))
	}
	i := 0
	for seq := int32(0); seq < w.count; seq++ {
		n, at := varint(p, i)
		if at < 0 || n <= 0 || n > int64(len(p)-at) {
			return fmt.Errorf("%w: record %d has a wrong length", ErrInvalidRecord, seq)
		}
		i = at + int(n)
		if err := w.record(p[at:i], seq); err != nil {
			return err
		}
	}
	if i != len(p) {
		return fmt.Errorf("%w: %d bytes after the last record", ErrInvalidRecord, len(p)-i)
	}
	return nil
}

// record checks one record's body.
func (w *walk) record(p []byte, seq int32) error {
	delta, i := varint(p, 1) // the first byte is the attributes, unused
	offset, i := varint(p, i)
	if i < 0 || !w.takeDelta(offset, seq) {
		return fmt.Errorf("%w: record %d has no or a wrong offset delta", ErrInvalidRecord, seq)
	}
	if n, _ := varint(p, i); n == -1 {
		w.withoutKey++
	}
	keyAt, wanted := i, w.in.AllKeys
	i = skipBytes(p, i, true)
	i = skipBytes(p, i, true)
	headers, i := varint(p, i)
	if i < 0 || headers < 0 || headers > int64(len(p)-i)/2 {
		return fmt.Errorf("%w: record %d is malformed", ErrInvalidRecord, seq)
	}
	if headers > maxHeaders {
		return tooManyHeaders(seq, headers)
	}
	for ; headers > 0; headers-- {
		if len(w.prefixes) > 0 {
			w.headerKey(p[i:])
		}
		at := i
		i = skipBytes(p, i, false)
		i = skipBytes(p, i, true)
		if i < 0 {
			return fmt.Errorf("%w: record %d has a malformed header", ErrInvalidRecord, seq)
		}
		if w.in.Inspector != nil && w.in.wants(p[at:]) {
			w.in.header(p[at:])
			wanted = true
		}
	}
	if i != len(p) {
		return fmt.Errorf("%w: record %d has %d bytes too many", ErrInvalidRecord, seq, len(p)-i)
	}
	if wanted && w.in.Inspector != nil {
		key, _ := field(p, keyAt)
		w.in.Inspector.Record(seq, key)
	}
	return w.timestamp(delta, seq)
}

func (w *walk) timestamp(delta int64, seq int32) error {
	ts := w.base + delta
	if delta > 0 && ts < w.base || delta < 0 && ts > w.base {
		return fmt.Errorf("%w: record %d is %d ms from %d", ErrInvalidTimestamp, seq, delta, w.base)
	}
	w.maxTimestamp = max(w.maxTimestamp, ts)
	if ts != NoTimestamp {
		w.minTimestamp = min(w.minTimestamp, ts)
	}
	return nil
}

// compressed checks records while they are decompressed.
func (w *walk) compressed(c Codec, payload []byte, limit int64) error {
	f, err := newInflater(c, payload, limit)
	if err != nil {
		return err
	}
	defer f.close()
	r := getReader(f)
	defer putReader(r)
	for seq := int32(0); seq < w.count; seq++ {
		if err := w.streamed(r, seq); err != nil {
			return err
		}
	}
	if _, err := r.ReadByte(); !errors.Is(err, io.EOF) {
		if err == nil {
			err = fmt.Errorf("%w: bytes after the last record", ErrInvalidRecord)
		}
		return err
	}
	if f.src.Len() > 0 && c != CodecSnappy {
		return fmt.Errorf("%w: bytes after the compressed records", ErrInvalidRecord)
	}
	return nil
}

// streamed checks the next record, in place if it fits into the reader's buffer.
func (w *walk) streamed(r *bufio.Reader, seq int32) error {
	n, err := readVarint(r)
	if err != nil {
		return truncated(err)
	}
	if n <= 0 || n > math.MaxInt32 {
		return fmt.Errorf("%w: record %d has a wrong length", ErrInvalidRecord, seq)
	}
	if w.maxInflated > 0 && n > w.maxInflated {
		return fmt.Errorf("%w: record %d has %d bytes after decompression, and max.decompressed.message.bytes is %d",
			ErrInvalidRecord, seq, n, w.maxInflated)
	}
	if n > bufferLen {
		return w.large(&bounded{r: r, left: n}, seq)
	}
	p, err := r.Peek(int(n))
	if err != nil {
		return truncated(err)
	}
	if err := w.record(p, seq); err != nil {
		return err
	}
	_, err = r.Discard(int(n))
	return err
}

// bounded reads the fields of a record that is too large for the buffer. After an error all its
// methods do nothing.
type bounded struct {
	r    *bufio.Reader
	left int64
	err  error
}

func (b *bounded) varint() int64 {
	if b.err != nil {
		return 0
	}
	p, _ := b.r.Peek(binary.MaxVarintLen64)
	v, n := int64(0), -1
	if len(p) > 0 {
		v, n = varint(p, 0)
	}
	if n < 0 || int64(n) > b.left {
		b.err = fmt.Errorf("%w: malformed varint", ErrInvalidRecord)
		return 0
	}
	b.skip(int64(n))
	return v
}

func (b *bounded) skip(n int64) {
	if b.err != nil {
		return
	}
	if n < 0 || n > b.left {
		b.err = fmt.Errorf("%w: field of %d bytes in the last %d of a record", ErrInvalidRecord, n, b.left)
		return
	}
	b.left -= n
	if _, err := b.r.Discard(int(n)); err != nil {
		b.err = truncated(err)
	}
}

// bytes skips a length-prefixed field.
func (b *bounded) bytes(nullable bool) {
	if n := b.varint(); n != -1 || !nullable {
		b.skip(n)
	}
}

// large checks a record that is larger than the buffer.
func (w *walk) large(b *bounded, seq int32) error {
	b.skip(1)
	delta, offset := b.varint(), b.varint()
	if b.err == nil && !w.takeDelta(offset, seq) {
		return fmt.Errorf("%w: record %d has offset delta %d", ErrInvalidRecord, seq, offset)
	}
	key, wanted := b.head(true), w.in.AllKeys
	if key == nil {
		w.withoutKey++
	}
	b.bytes(true)
	headers := b.varint()
	if headers < 0 || headers > b.left/2 {
		return fmt.Errorf("%w: record %d claims %d headers", ErrInvalidRecord, seq, headers)
	}
	if headers > maxHeaders {
		return tooManyHeaders(seq, headers)
	}
	for ; headers > 0 && b.err == nil; headers-- {
		if len(w.prefixes) > 0 {
			p, _ := b.r.Peek(binary.MaxVarintLen64 + maxPrefixBytes) // b.bytes reports what is missing
			w.headerKey(p)
		}
		if w.in.Inspector != nil && w.in.largeHeader(b) {
			wanted = true
			continue
		}
		b.bytes(false)
		b.bytes(true)
	}
	switch {
	case b.err != nil:
		return fmt.Errorf("record %d: %w", seq, b.err)
	case b.left != 0:
		return fmt.Errorf("%w: record %d has %d bytes too many", ErrInvalidRecord, seq, b.left)
	case wanted && w.in.Inspector != nil:
		w.in.Inspector.Record(seq, key)
	}
	return w.timestamp(delta, seq)
}
