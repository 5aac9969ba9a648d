package backup

import (
	"bytes"
	"context"
	"io"
	"iter"

	"balsa/server/platform/store"
)

// pieceBytes is the size of one request for a span.
const pieceBytes = 4 << 20

// span is a range of an object. It may be empty.
type span[T any] struct {
	known    T // is passed to visit with the bytes
	path     string
	from, to int64
}

// piece is the part of a span that one request reads.
type piece[T any] struct {
	span     span[T]
	from, to int64
}

func (p *piece[T]) isLast() bool { return p.to >= p.span.to }

// readSpans passes the bytes of each span to visit, in order. It keeps so many requests on their way,
// within a span and across spans, because one connection to a distant store is slow. An error of the
// store reaches visit as an error of the body.
func readSpans[T any](ctx context.Context, s store.Store, spans iter.Seq[span[T]], requests int, visit func(T, io.Reader) error) error {
	pieces := func(yield func(piece[T], error) bool) {
		for whole := range spans {
			for from := whole.from; ; from += pieceBytes { // an empty span has one piece too
				p := piece[T]{span: whole, from: from, to: min(from+pieceBytes, whole.to)}
				if !yield(p, nil) {
					return
				}
				if p.isLast() {
					break
				}
			}
		}
	}
	next, stop := iter.Pull(readAhead(ctx, pieces, requests, func(ctx context.Context, p piece[T]) ([]byte, error) {
		return readRange(ctx, s, p.span.path, p.from, p.to)
	}))
	defer stop()
	for first, ok := next(); ok; first, ok = next() {
		body := &spanReader[T]{current: first, next: next}
		if err := visit(first.key.span.known, body); err != nil {
			return err
		}
		for !body.current.key.isLast() { // visit need not read everything
			body.current, _ = next()
		}
	}
	return nil
}

// readRange returns the bytes of an object between two positions. After an error it still returns
// the bytes that have arrived. The error is io.EOF if the object is too short.
func readRange(ctx context.Context, s store.Store, path string, from, to int64) ([]byte, error) {
	if from >= to {
		return nil, nil
	}
	body, _, err := s.Get(ctx, path, from, to-from)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	buffer := bytes.NewBuffer(make([]byte, 0, to-from+bytes.MinRead))
	n, err := buffer.ReadFrom(body)
	if err == nil && n < to-from {
		err = io.EOF
	}
	return buffer.Bytes(), err
}

// spanReader reads the pieces of one span. After an error it returns that error for good.
type spanReader[T any] struct {
	current read[piece[T], []byte]
	next    func() (read[piece[T], []byte], bool)
}

func (r *spanReader[T]) Read(p []byte) (int, error) {
	for len(r.current.value) == 0 {
		if r.current.err != nil {
			return 0, r.current.err
		}
		if r.current.key.isLast() {
			return 0, io.EOF
		}
		r.current, _ = r.next()
	}
	n := copy(p, r.current.value)
	r.current.value = r.current.value[n:]
	return n, nil
}
