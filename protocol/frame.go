package protocol

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/bytepool"
)

// frameHeadLen is the length field and the common start of all request headers.
const frameHeadLen = 4 + minHeaderLen

// firstBuffer is the buffer size for a frame on a new connection, before any of the frame has
// arrived.
const firstBuffer = 4 << 10

// maxTrusted bounds the memory that is allocated at once for bytes that have not arrived.
const maxTrusted = 4 << 20

// maxWithoutRecords bounds all requests except Produce, even if the reader's own limit is higher.
// Decoded and answered, such a request takes many times its size. The largest one that clients need
// is a SyncGroup, and a group's record has the same limit.
const maxWithoutRecords = 16 << 20

// growthFactor is the ratio of a frame's next buffer to the one before. So a frame's buffer is at
// most 4 times as large as its received part, and growing copies at most a third of the frame.
const growthFactor = 4

var (
	// ErrFrameTooLarge means that a frame's length is above the limit (socket.request.max.bytes) or
	// negative.
	ErrFrameTooLarge = errors.New("frame length beyond the limit")
	// ErrFrameTooShort means that a frame has no room for a request header.
	ErrFrameTooShort = errors.New("frame shorter than a request header")
)

// Frame is one request as received, without its length field.
type Frame struct {
	buf  []byte
	pool *bytepool.Pool // nil if the buffer must not be reused

	produce bool
}

// Bytes returns the request header and body.
func (f *Frame) Bytes() []byte { return f.buf }

// HasRecords reports whether this is a Produce request.
func (f *Frame) HasRecords() bool { return f.produce }

// Release returns the buffer for reuse. Nothing may refer to it any more. If that is not certain,
// do not call Release: the garbage collector frees the buffer. Releasing twice is harmless.
func (f *Frame) Release() {
	if f.pool != nil {
		f.pool.Put(f.buf)
	}
	f.buf, f.pool = nil, nil
}

// FrameReader reads frames from one connection. It is not safe for concurrent use.
type FrameReader struct {
	// Claim, if set, is called before a frame's buffer grows by n bytes. It may block. If it fails,
	// Next returns its error.
	Claim func(n int) error

	source   source
	r        *bufio.Reader // of source; nil after Rest
	pool     *bytepool.Pool
	maxBytes int
	bare     bool // frames have no request header
	trusted  int  // size of the largest frame that this peer has delivered, up to maxTrusted
}

// NewFrameReader returns a reader for frames of at most maxBytes.
func NewFrameReader(r io.Reader, pool *bytepool.Pool, maxBytes int) *FrameReader {
	f := &FrameReader{source: source{Reader: r}, pool: pool, maxBytes: maxBytes}
	f.r = bufio.NewReaderSize(&f.source, readAhead)
	return f
}

// readAhead is the size of a FrameReader's buffer in bytes.
const readAhead = 4 << 10

// Rest releases the reader's buffer until the next frame arrives. Call it when that may take long.
func (f *FrameReader) Rest() {
	if f.r != nil && f.r.Buffered() == 0 {
		f.r = nil
	}
}

// source is a stream whose next bytes may have been read already.
type source struct {
	io.Reader

	first [frameHeadLen]byte
	ahead int // how much of first is still to be read
}

func (s *source) Read(p []byte) (int, error) {
	if s.ahead > 0 {
		n := copy(p, s.first[:s.ahead])
		s.ahead = copy(s.first[:], s.first[n:s.ahead])
		return n, nil
	}
	return s.Reader.Read(p) //nolint:wrapcheck // the callers of FrameReader do
}

// wake makes a buffer when there is something to read.
func (f *FrameReader) wake() error {
	n, err := io.ReadAtLeast(f.source.Reader, f.source.first[:], 1)
	if err != nil {
		return err
	}
	f.source.ahead = n
	f.r = bufio.NewReaderSize(&f.source, readAhead)
	return nil
}

// Expect tells how the next frames may look: their largest size in bytes, and whether they are bare,
// that is, without a request header. The messages after SaslHandshake v0 are bare.
func (f *FrameReader) Expect(maxBytes int, bare bool) { f.maxBytes, f.bare = maxBytes, bare }

// Await blocks until the head of the next frame has arrived, and returns the frame's length without
// the length field. At the end of the stream it returns io.EOF, or io.ErrUnexpectedEOF inside a
// frame. It returns ErrFrameTooLarge or ErrFrameTooShort for an invalid length; the stream is
// unusable then. After a timeout of the underlying reader Await may be called again.
func (f *FrameReader) Await() (size int, err error) {
	if f.r == nil {
		if err := f.wake(); err != nil {
			return 0, err
		}
	}
	// Check the length first: the header behind it may never arrive.
	head, err := f.r.Peek(4)
	if err == nil {
		if err := f.checkLength(head); err != nil {
			return 0, err
		}
		if f.bare {
			return int(binary.BigEndian.Uint32(head)), nil
		}
		head, err = f.r.Peek(frameHeadLen)
	}
	if err != nil {
		if errors.Is(err, io.EOF) && len(head) > 0 {
			err = io.ErrUnexpectedEOF
		}
		return 0, err
	}
	size = int(binary.BigEndian.Uint32(head))
	if size > maxWithoutRecords && !isProduce(head) {
		return 0, fmt.Errorf("%w: %d bytes claimed, %d allowed without records", ErrFrameTooLarge, size, maxWithoutRecords)
	}
	return size, nil
}

// isProduce reports whether head is the beginning of a Produce request.
func isProduce(head []byte) bool {
	return int16(binary.BigEndian.Uint16(head[4:])) == int16(kmsg.Produce)
}

// Buffered reports whether the awaited frame of this size can be read without waiting for the peer.
func (f *FrameReader) Buffered(size int) bool { return f.r.Buffered() >= 4+size }

// Next reads the frame that Await announced. After a timeout the stream is unusable.
//
// Only buffers of Produce requests are reused. The byte fields of kmsg's messages refer to the
// buffer, and the handlers of other requests keep them, for example the metadata of group members.
func (f *FrameReader) Next() (*Frame, error) {
	size, err := f.Await()
	if err != nil {
		return nil, err
	}
	produce := false
	if !f.bare {
		head, err := f.r.Peek(frameHeadLen)
		if err != nil {
			return nil, err
		}
		produce = isProduce(head)
	}
	if _, err := f.r.Discard(4); err != nil {
		return nil, err
	}
	return f.body(size, produce)
}

func (f *FrameReader) checkLength(head []byte) error {
	size := int32(binary.BigEndian.Uint32(head))
	if size < 0 || int(size) > f.maxBytes {
		return fmt.Errorf("%w: %d bytes claimed, %d allowed", ErrFrameTooLarge, size, f.maxBytes)
	}
	if size < minHeaderLen && !f.bare {
		return fmt.Errorf("%w: %d bytes", ErrFrameTooShort, size)
	}
	return nil
}

// body reads size bytes into a buffer that grows as they arrive. A peer that has delivered a large
// frame before is believed up to that size, so that a steady producer costs no growth at all.
func (f *FrameReader) body(size int, produce bool) (*Frame, error) {
	frame := &Frame{produce: produce}
	if produce {
		frame.pool = f.pool
	}
	first := min(size, max(f.trusted, firstBuffer))
	if err := f.reserve(first); err != nil {
		return nil, err
	}
	frame.buf = frame.alloc(first)
	for have := 0; ; {
		n, err := io.ReadFull(f.r, frame.buf[have:])
		have += n
		if err != nil {
			frame.Release()
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return nil, err
		}
		if have == size {
			f.trusted = min(max(f.trusted, size), maxTrusted)
			return frame, nil
		}
		next := min(size, growthFactor*have)
		if err := f.reserve(next - have); err != nil {
			frame.Release()
			return nil, err
		}
		grown := frame.alloc(next)
		copy(grown, frame.buf)
		if frame.pool != nil {
			frame.pool.Put(frame.buf)
		}
		frame.buf = grown
	}
}

func (f *FrameReader) reserve(n int) error {
	if f.Claim == nil {
		return nil
	}
	return f.Claim(n)
}

// alloc returns a buffer of length n.
func (f *Frame) alloc(n int) []byte {
	if f.pool == nil {
		return make([]byte, n)
	}
	return f.pool.Get(n)
}
