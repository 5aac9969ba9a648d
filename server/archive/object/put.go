package object

import (
	"cmp"
	"context"
	"io"

	"balsa/internal/invariant"
	"balsa/server/platform/store"
)

// Part is a piece of an object whose size is known before its bytes are.
type Part struct {
	Size int64
	// Append appends the bytes to an empty buffer.
	Append func([]byte) ([]byte, error)
}

// Bytes returns a part with bytes that are known already.
func Bytes(b []byte) Part {
	return Part{Size: int64(len(b)), Append: func(buffer []byte) ([]byte, error) { return append(buffer, b...), nil }}
}

// Size returns the size of an object.
func Size(parts []Part) (size int64) {
	for _, p := range parts {
		size += p.Size
	}
	return size
}

// Put stores an object and checks that the store has it. It holds one part in memory at a time.
func Put(ctx context.Context, s store.Store, name string, parts []Part) error {
	var largest int64
	for _, p := range parts {
		largest = max(largest, p.Size)
	}
	body := &partReader{parts: parts, buffer: make([]byte, 0, largest)}
	err := store.PutChecked(ctx, s, name, body, Size(parts))
	return cmp.Or(body.err, err) // the store's client would hide the cause
}

type partReader struct {
	parts  []Part
	buffer []byte
	unread []byte
	err    error
}

func (r *partReader) Read(p []byte) (int, error) {
	for len(r.unread) == 0 && r.err == nil {
		if len(r.parts) == 0 {
			return 0, io.EOF
		}
		part := r.parts[0]
		r.parts = r.parts[1:]
		r.unread, r.err = part.Append(r.buffer[:0])
		invariant.Check(r.err != nil || int64(len(r.unread)) == part.Size, "part of %d bytes, planned were %d", len(r.unread), part.Size)
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, r.err
}
