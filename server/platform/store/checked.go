package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"strings"
)

// checked refuses bad arguments, so that the stores below it need not. Names may come from a
// damaged or forged object, and must not lead out of the store.
type checked struct{ below Store }

func checkName(ctx context.Context, name string) error {
	if !fs.ValidPath(name) || name == "." || strings.ContainsAny(name, "\\\x00") {
		return fmt.Errorf("name %q: want a relative path without empty parts, . or ..: %w", name, fs.ErrInvalid)
	}
	return ctx.Err()
}

func (c checked) Put(ctx context.Context, name string, body io.Reader, size int64) error {
	if err := checkName(ctx, name); err != nil {
		return err
	}
	if size < 0 {
		return fmt.Errorf("put %s with size %d: %w", name, size, fs.ErrInvalid)
	}
	return c.below.Put(ctx, name, &exactReader{body, size}, size)
}

func (c checked) Get(ctx context.Context, name string, from, length int64) (io.ReadCloser, int64, error) {
	if err := checkName(ctx, name); err != nil {
		return nil, 0, err
	}
	if from < 0 || length < ToEnd {
		return nil, 0, fmt.Errorf("get %d bytes of %s from byte %d: %w", length, name, from, fs.ErrInvalid)
	}
	if length > math.MaxInt64-from {
		length = ToEnd
	}
	return c.below.Get(ctx, name, from, length)
}

func (c checked) List(ctx context.Context, folder string) ([]string, error) {
	err := ctx.Err()
	if folder != "" {
		folder = strings.TrimSuffix(folder, "/")
		err = checkName(ctx, folder)
	}
	if err != nil {
		return nil, err
	}
	return c.below.List(ctx, folder)
}

func (c checked) Delete(ctx context.Context, name string) error {
	if err := checkName(ctx, name); err != nil {
		return err
	}
	return c.below.Delete(ctx, name)
}

// exactReader reads a number of bytes. It fails if its source ends before.
type exactReader struct {
	source io.Reader
	left   int64
}

func (r *exactReader) Read(p []byte) (int, error) {
	if r.left == 0 {
		return 0, io.EOF
	}
	n, err := r.source.Read(p[:min(int64(len(p)), r.left)])
	r.left -= int64(n)
	if errors.Is(err, io.EOF) && r.left > 0 {
		err = fmt.Errorf("%d bytes are missing: %w", r.left, io.ErrUnexpectedEOF)
	}
	return n, err
}

// readCloser reads from one stream and closes the stream below it.
type readCloser struct {
	io.Reader
	io.Closer
}

// clip returns the part of a Get's range that lies in an object of size bytes.
func clip(from, length, size int64) (start, n int64) {
	start = min(from, size)
	if length == ToEnd {
		return start, size - start
	}
	return start, min(length, size-start)
}
