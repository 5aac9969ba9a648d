package raft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"balsa/internal/bytepool"
	"balsa/internal/wire"
)

// frameType is the type of a frame. Nodes exchange frames: a length (of the bytes after it), a
// type, a request id and a body. Requests travel in one direction of a connection. Their responses
// have the same id and travel in the other.
type frameType uint8

const (
	frameHello frameType = iota + 1
	frameHeartbeats
	frameAppend
	frameVote
	_ // unused
	frameTimeoutNow
	frameSnapshot
	frameCall
	framePart
	frameLargeSnapshot
	frameRoster

	frameResponse frameType = 0x80 // added to the type of the request
	frameError    frameType = 0xff // body: see endpoint.encodeError
)

const (
	frameHeaderLen = 4 + 1 + 8
	// maxFrame bounds the memory that one frame of a peer can take. The largest frames are an
	// append of one maximum-size record batch, and a position.
	maxFrame = 256 << 20
	// firstRead is how much memory a frame gets before any of its bytes have arrived.
	firstRead = 4 << 20
	// frameGrowth is the factor by which the memory of a frame grows when it is full.
	frameGrowth = 8
)

var (
	// errFrame marks bytes of another node that cannot be decoded.
	errFrame = errors.New("malformed frame")
	// errUnreachable means that there is no connection to the node.
	errUnreachable = errors.New("node unreachable")
)

// frame is a request or a response.
type frame struct {
	typ         frameType
	id          uint64
	body        []byte            // from the pool
	cost        int64             // taken from accepted.memory
	reservation *frameReservation // in the memory of all connections; nil: cost counts in accepted.own
}

// putFrameHeader writes the header of a frame to the beginning of b.
func putFrameHeader(b []byte, typ frameType, id uint64, bodyLen int) {
	binary.BigEndian.PutUint32(b, uint32(bodyLen+frameHeaderLen-4))
	b[4] = byte(typ)
	binary.BigEndian.PutUint64(b[5:], id)
}

// readFrame reads one frame whose body has at most `most` bytes. The caller returns the body to the
// pool.
func readFrame(r io.Reader, pool *bytepool.Pool, most int64) (frame, error) {
	var h [frameHeaderLen]byte
	if _, err := io.ReadFull(r, h[:]); err != nil {
		return frame{}, err
	}
	n := int64(binary.BigEndian.Uint32(h[:])) - (frameHeaderLen - 4)
	if n < 0 || n > most {
		return frame{}, fmt.Errorf("%w: body of %d bytes", errFrame, n)
	}
	f := frame{typ: frameType(h[4]), id: binary.BigEndian.Uint64(h[5:])}
	if n <= firstRead {
		f.body = pool.Get(int(n))
		_, err := io.ReadFull(r, f.body)
		return f, err
	}
	// The buffer grows as bytes arrive, so a wrong length alone takes no memory.
	buf := make([]byte, firstRead)
	for got := 0; ; {
		k, err := io.ReadFull(r, buf[got:])
		got += k
		if err != nil {
			return frame{}, err
		}
		if int64(got) == n {
			f.body = buf
			return f, nil
		}
		// Few steps leave little garbage, which counts in no limit.
		larger := make([]byte, min(frameGrowth*int64(got), n))
		copy(larger, buf)
		buf = larger
	}
}

// decodeMessage reads a message from the beginning of a frame's body. Bytes after it are no error, so
// that a later release can add fields.
func decodeMessage(body []byte, m wire.Message) error {
	d := wire.Decoder{B: body}
	if m.Fields(d.Fields()); d.Err != nil {
		return fmt.Errorf("%w: %w", errFrame, d.Err)
	}
	return nil
}
