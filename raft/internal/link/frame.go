package link

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"balsa/internal/bytepool"
	"balsa/internal/wire"
)

// Type is the type of a frame. Nodes exchange frames: a length (of the bytes after it), a
// type, a request id and a body. Requests travel in one direction of a connection. Their responses
// have the same id and travel in the other.
type Type uint8

// The types of requests. Their numbers never change.
const (
	FrameHello Type = iota + 1
	FrameHeartbeats
	FrameAppend
	FrameVote
	_ // unused
	FrameTimeoutNow
	FrameSnapshot
	FrameCall
	FramePart
	FrameLargeSnapshot
	FrameRoster

	FrameResponse Type = 0x80 // added to the type of the request
	frameError    Type = 0xff // body: see Endpoint.EncodeError
)

const (
	// FrameHeaderLen covers the length, the type and the id.
	FrameHeaderLen = 4 + 1 + 8
	// MaxFrame bounds the memory that one frame of a peer can take. The largest frames are an
	// append of one maximum-size record batch, and a position.
	MaxFrame = 256 << 20
	// FirstRead is how much memory a frame gets before any of its bytes have arrived.
	FirstRead = 4 << 20
	// frameGrowth is the factor by which the memory of a frame grows when it is full.
	frameGrowth = 8
)

var (
	// ErrMalformed marks bytes of another node that cannot be decoded.
	ErrMalformed = errors.New("malformed frame")
	// ErrUnreachable means that there is no connection to the node.
	ErrUnreachable = errors.New("node unreachable")
)

// Frame is a request or a response.
type Frame struct {
	Type        Type
	ID          uint64
	Body        []byte            // from the pool
	cost        int64             // taken from Inbound.memory
	reservation *frameReservation // in the memory of all connections; nil: cost counts in Inbound.own
}

// PutFrameHeader writes the header of a frame to the beginning of b.
func PutFrameHeader(b []byte, typ Type, id uint64, bodyLen int) {
	binary.BigEndian.PutUint32(b, uint32(bodyLen+FrameHeaderLen-4))
	b[4] = byte(typ)
	binary.BigEndian.PutUint64(b[5:], id)
}

// ReadFrame reads one frame whose body has at most `most` bytes. The caller returns the body to the
// pool.
func ReadFrame(r io.Reader, pool *bytepool.Pool, most int64) (Frame, error) {
	var h [FrameHeaderLen]byte
	if _, err := io.ReadFull(r, h[:]); err != nil {
		return Frame{}, err
	}
	n := int64(binary.BigEndian.Uint32(h[:])) - (FrameHeaderLen - 4)
	if n < 0 || n > most {
		return Frame{}, fmt.Errorf("%w: body of %d bytes", ErrMalformed, n)
	}
	f := Frame{Type: Type(h[4]), ID: binary.BigEndian.Uint64(h[5:])}
	if n <= FirstRead {
		f.Body = pool.Get(int(n))
		_, err := io.ReadFull(r, f.Body)
		return f, err
	}
	// The buffer grows as bytes arrive, so a wrong length alone takes no memory.
	buf := make([]byte, FirstRead)
	for got := 0; ; {
		k, err := io.ReadFull(r, buf[got:])
		got += k
		if err != nil {
			return Frame{}, err
		}
		if int64(got) == n {
			f.Body = buf
			return f, nil
		}
		// Few steps leave little garbage, which counts in no limit.
		larger := make([]byte, min(frameGrowth*int64(got), n))
		copy(larger, buf)
		buf = larger
	}
}

// Decode reads a message from the beginning of a frame's body. Bytes after it are no error, so
// that a later release can add fields.
func Decode(body []byte, m wire.Message) error {
	d := wire.Decoder{B: body}
	if m.Fields(d.Fields()); d.Err != nil {
		return fmt.Errorf("%w: %w", ErrMalformed, d.Err)
	}
	return nil
}
