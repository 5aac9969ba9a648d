// Package amqp encodes and decodes the frames of AMQP 0-9-1, in RabbitMQ's dialect.
//
// Decoding trusts no length, and takes time and memory in proportion to its input. Decoded values
// share no memory with the input.
package amqp

import (
	"encoding/binary"
	"io"
	"slices"
)

// ProtocolHeader is the first thing that a client sends.
const ProtocolHeader = "AMQP\x00\x00\x09\x01"

// FrameType says what the payload of a frame is.
type FrameType uint8

// The types of frames.
const (
	FrameMethod    FrameType = 1
	FrameHeader    FrameType = 2
	FrameBody      FrameType = 3
	FrameHeartbeat FrameType = 8
)

const (
	frameHead = 7 // type, channel and size
	frameEnd  = 0xCE
	// FrameOverhead is the size of a frame without its payload.
	FrameOverhead = frameHead + 1
	// MinFrameSize is the lowest limit on frames that peers may negotiate.
	MinFrameSize = 4096
)

// Frame is the unit of the protocol. Channel 0 is the connection itself.
type Frame struct {
	Type    FrameType
	Channel uint16
	Payload []byte
}

// The buffer of a Reader grows while reads fill it, and shrinks when the peer goes quiet.
const (
	idleBuffer = 1 << 10
	busyBuffer = 64 << 10
	quietReads = 16
)

// Reader reads frames. It is not safe for concurrent use.
type Reader struct {
	Source io.Reader
	Limit  int // of a payload, in bytes

	buffer []byte
	start  int // of the unread bytes in buffer
	quiet  int // reads in a row that idleBuffer could have held
}

// Next returns the next frame. Its payload is valid until the next call. The error is an *Error if
// the bytes are no frame; then the Reader is of no further use.
func (r *Reader) Next() (Frame, error) {
	if err := r.fill(frameHead); err != nil {
		return Frame{}, err
	}
	head := r.buffer[r.start:]
	f := Frame{Type: FrameType(head[0]), Channel: binary.BigEndian.Uint16(head[1:])}
	size := int64(binary.BigEndian.Uint32(head[3:]))
	if (f.Type < FrameMethod || f.Type > FrameBody) && f.Type != FrameHeartbeat {
		return f, Errorf(FrameError, "a frame has the unknown type %d", f.Type)
	}
	if size > int64(r.Limit) {
		return f, Errorf(FrameError, "a frame of %d bytes exceeds the limit of %d", size, r.Limit)
	}
	if err := r.fill(FrameOverhead + int(size)); err != nil {
		return f, err
	}
	end := r.start + frameHead + int(size)
	f.Payload, r.start = r.buffer[r.start+frameHead:end:end], end+1
	if r.buffer[end] != frameEnd {
		return f, Errorf(FrameError, "a frame ends with %d, want %d", r.buffer[end], frameEnd)
	}
	if f.Type == FrameHeartbeat {
		r.quiet = quietReads
	}
	return f, nil
}

// fill reads until n unread bytes are in the buffer. The buffer grows only as bytes arrive.
func (r *Reader) fill(n int) error {
	for len(r.buffer)-r.start < n {
		unread, size := r.buffer[r.start:], cap(r.buffer)
		switch {
		case size == 0, r.quiet >= quietReads && len(unread) == 0:
			size = idleBuffer
		case len(r.buffer) == size && size < max(n, busyBuffer):
			size = min(4*size, max(n, busyBuffer))
		}
		if size != cap(r.buffer) {
			r.buffer = make([]byte, 0, size)
		}
		r.buffer, r.start = append(r.buffer[:0], unread...), 0
		got, err := r.Source.Read(r.buffer[len(r.buffer):size])
		r.buffer = r.buffer[:len(r.buffer)+got]
		if r.quiet++; len(r.buffer) >= idleBuffer {
			r.quiet = 0
		}
		if got == 0 && err != nil {
			return err //nolint:wrapcheck // callers compare it with io.EOF
		}
	}
	return nil
}

func beginFrame(b []byte, t FrameType, channel uint16) []byte {
	return append(b, byte(t), byte(channel>>8), byte(channel), 0, 0, 0, 0)
}

// endFrame ends the frame that begins at b[start].
func endFrame(b []byte, start int) []byte {
	binary.BigEndian.PutUint32(b[start+3:], uint32(len(b)-start-frameHead))
	return append(b, frameEnd)
}

// AppendHeartbeat appends a heartbeat frame.
func AppendHeartbeat(b []byte) []byte { return endFrame(beginFrame(b, FrameHeartbeat, 0), len(b)) }

// AppendMethod appends a method frame.
func AppendMethod(b []byte, channel uint16, m Method) []byte {
	c := coder{b: binary.BigEndian.AppendUint32(beginFrame(b, FrameMethod, channel), uint32(IDOf(m)))}
	m.fields(&c)
	return endFrame(c.b, len(b))
}

// AppendContent appends the header frame of a message, and its body in frames of up to frameMax
// bytes. The protocol cannot split a header frame, so that one may be larger.
func AppendContent(b []byte, channel uint16, p *Properties, body []byte, frameMax int) []byte {
	c, size := coder{b: beginFrame(b, FrameHeader, channel)}, uint64(len(body))
	c.header(&size, p)
	b = endFrame(c.b, len(b))
	for part := range slices.Chunk(body, frameMax-FrameOverhead) {
		b = endFrame(append(beginFrame(b, FrameBody, channel), part...), len(b))
	}
	return b
}
