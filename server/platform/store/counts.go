package store

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
)

// Counts are the requests that a store received, as its provider would bill them: each page of a
// list and each retry is a request, a copy within the store is a put, and bytes are ciphertext.
type Counts struct {
	Puts, Gets, Lists, Deletes int64
	// Failures counts failed calls. A missing object, a taken name and a cancelled context are none.
	Failures int64
	// BytesUp and BytesDown count the bytes of objects.
	BytesUp, BytesDown int64
}

type counters struct {
	puts, gets, lists, deletes, failures, up, down atomic.Int64

	deleteMarkers atomic.Int64 // the deletes that only hid an object of a versioned bucket
}

func (c *counters) load() Counts {
	return Counts{
		Puts: c.puts.Load(), Gets: c.gets.Load(), Lists: c.lists.Load(), Deletes: c.deletes.Load(),
		Failures: c.failures.Load(), BytesUp: c.up.Load(), BytesDown: c.down.Load(),
	}
}

// result counts err if it is a failure, and returns it.
func (c *counters) result(err error) error {
	expected := errors.Is(err, ErrNotFound) || errors.Is(err, ErrExists) || errors.Is(err, errors.ErrUnsupported)
	if err != nil && !expected && !errors.Is(err, context.Canceled) {
		c.failures.Add(1)
	}
	return err
}

// download counts the bytes of a Get's body, and its first error.
func (c *counters) download(body io.ReadCloser) io.ReadCloser {
	return readCloser{&countedReader{source: body, bytes: &c.down, failures: c}, body}
}

type countedReader struct {
	source   io.Reader
	bytes    *atomic.Int64
	failures *counters // nil if errors do not count
}

func (r *countedReader) Read(p []byte) (int, error) {
	n, err := r.source.Read(p)
	r.bytes.Add(int64(n))
	if err != nil && err != io.EOF && r.failures != nil {
		_ = r.failures.result(err)
		r.failures = nil
	}
	return n, err
}

// counted counts each call of a store as one request.
type counted struct {
	below Backend
	*counters
}

func (c counted) Put(ctx context.Context, name string, body io.Reader, size int64) error {
	c.puts.Add(1)
	return c.result(c.below.Put(ctx, name, &countedReader{source: body, bytes: &c.up}, size))
}

func (c counted) PutIfAbsent(ctx context.Context, name string, content []byte) error {
	c.puts.Add(1)
	c.up.Add(int64(len(content)))
	return c.result(c.below.PutIfAbsent(ctx, name, content))
}

func (c counted) Get(ctx context.Context, name string, from, length int64) (io.ReadCloser, int64, error) {
	c.gets.Add(1)
	body, size, err := c.below.Get(ctx, name, from, length)
	if err != nil {
		return nil, 0, c.result(err)
	}
	return c.download(body), size, nil
}

func (c counted) List(ctx context.Context, folder string) ([]string, error) {
	c.lists.Add(1)
	names, err := c.below.List(ctx, folder)
	return names, c.result(err)
}

func (c counted) Delete(ctx context.Context, name string) error {
	c.deletes.Add(1)
	return c.result(c.below.Delete(ctx, name))
}
