package link

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"runtime"
	"testing"

	"balsa/internal/bytepool"
)

func encodeFrame(typ Type, id uint64, body []byte) []byte {
	b := make([]byte, FrameHeaderLen, FrameHeaderLen+len(body))
	PutFrameHeader(b, typ, id, len(body))
	return append(b, body...)
}

func TestFrameRoundTrip(t *testing.T) {
	for _, size := range []int{0, 1, 4096, FirstRead - 1, FirstRead, FirstRead + 1, 3*FirstRead + 7} {
		body := bytes.Repeat([]byte{7}, size)
		f, err := ReadFrame(bytes.NewReader(encodeFrame(FrameAppend, 99, body)), &bytepool.Pool{}, MaxFrame)
		if err != nil {
			t.Fatalf("size %d: %v", size, err)
		}
		if f.Type != FrameAppend || f.ID != 99 || !bytes.Equal(f.Body, body) {
			t.Errorf("size %d: got type %d id %d and %d bytes", size, f.Type, f.ID, len(f.Body))
		}
	}
}

func TestFrameRefusesLyingLengths(t *testing.T) {
	for _, n := range []uint32{0, 8, MaxFrame + FrameHeaderLen, 1 << 31, 1<<32 - 1} {
		b := encodeFrame(FrameVote, 1, nil)
		binary.BigEndian.PutUint32(b, n)
		if _, err := ReadFrame(bytes.NewReader(b), &bytepool.Pool{}, MaxFrame); !errors.Is(err, ErrMalformed) {
			t.Errorf("length %d: err = %v, want a malformed frame", n, err)
		}
	}
}

func TestFrameGivesMemoryAsBytesArrive(t *testing.T) {
	b := encodeFrame(FrameAppend, 1, nil)
	binary.BigEndian.PutUint32(b, MaxFrame) // claims 256 MiB and sends none
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := ReadFrame(bytes.NewReader(b), &bytepool.Pool{}, MaxFrame)
	if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Fatalf("err = %v, want an end of file", err)
	}
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > 2*FirstRead {
		t.Errorf("allocated %d bytes for a frame of which none came", got)
	}
}
