package store

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"filippo.io/age"
)

// maxEnds limits the cache of ends to about 8 MiB.
const maxEnds = 128

// ends has the parts of an age file that age.DecryptReaderAt reads for every range.
type ends struct {
	layout
	start    []byte // the header and the nonce
	last     []byte // the last chunk
	identity age.Identity
}

// getRange costs one request if the object's ends are cached or if it has one chunk, else three.
func (e *encrypted) getRange(ctx context.Context, name string, from, length int64) (io.ReadCloser, int64, error) {
	for retried := false; ; retried = true {
		known, loaded, err := e.ends.get(ctx, name, func() (*ends, error) { return e.loadEnds(ctx, name) })
		if err != nil {
			return nil, 0, err
		}
		body, err := e.openRange(ctx, name, known, loaded, from, length)
		if err == nil {
			return body, known.size, nil
		}
		if !errors.Is(err, ErrDamaged) {
			return nil, 0, err
		}
		// Another process may have replaced the object since its ends were read.
		if e.ends.forget(name); retried {
			return nil, 0, err
		}
	}
}

func (e *encrypted) fetch(ctx context.Context, name string, from, length int64) ([]byte, int64, error) {
	body, size, err := e.Store.Get(ctx, name, from, length)
	if err != nil {
		return nil, 0, err
	}
	defer func() { _ = body.Close() }()
	_, n := clip(from, length, size)
	p := make([]byte, n)
	if _, err := io.ReadFull(body, p); err != nil {
		return nil, 0, fmt.Errorf("read %s: %w", name, err)
	}
	return p, size, nil
}

func (e *encrypted) loadEnds(ctx context.Context, name string) (*ends, error) {
	start, sealedSize, err := e.fetch(ctx, name, 0, maxHead+sealedChunk)
	if err != nil {
		return nil, err
	}
	l, err := parseLayout(start, sealedSize)
	if err != nil {
		return nil, e.explain(name, err)
	}
	// The file key is kept, because a key exchange for each range would cost more than its chunks.
	fileKey, err := age.DecryptHeader(start[:l.head-nonceSize], e.key.identities...)
	if err != nil {
		return nil, e.explain(name, err)
	}
	known := &ends{layout: l, start: slices.Clone(start[:l.head]), identity: age.NewInjectedFileKeyIdentity(fileKey)}
	if lastStart := l.chunkStart(l.chunks - 1); int64(len(start)) == sealedSize {
		known.last = slices.Clone(start[lastStart:])
	} else if known.last, _, err = e.fetch(ctx, name, lastStart, sealedSize-lastStart); err != nil {
		return nil, err
	}
	return known, nil
}

// openRange asks for the chunks of a range, and decrypts the first. That proves that known belongs
// to the present object. loaded means that this call has just read known from the store.
func (e *encrypted) openRange(ctx context.Context, name string, known *ends, loaded bool, from, length int64) (io.ReadCloser, error) {
	from, length = clip(from, length, known.size)
	first := min(from/chunkSize, known.chunks-1)
	end := max(first+1, (from+length+chunkSize-1)/chunkSize)
	if length == 0 {
		first, end = known.chunks-1, known.chunks
	}
	file := &sparseFile{ends: *known, at: known.chunkStart(first)}
	body, sealedSize, err := io.NopCloser(bytes.NewReader(nil)), known.sealed, error(nil)
	switch {
	case first < known.chunks-1:
		body, sealedSize, err = e.Store.Get(ctx, name, file.at, known.chunkStart(end)-file.at)
	case !loaded:
		file.last, sealedSize, err = e.fetch(ctx, name, file.at, known.sealed-file.at)
	}
	if err != nil {
		return nil, err
	}
	r := &plaintext{store: e, name: name, source: TrackedBody{ReadCloser: body}, left: length}
	if sealedSize != known.sealed {
		err = fmt.Errorf("its size changed from %d to %d bytes", known.sealed, sealedSize)
	} else {
		err = r.openSparse(file, from)
	}
	if err != nil {
		_ = body.Close()
		return nil, r.explain(err)
	}
	return r, nil
}

func (r *plaintext) openSparse(file *sparseFile, from int64) error {
	decrypted, _, err := age.DecryptReaderAt(file, file.sealed, file.identity)
	if err != nil {
		return err
	}
	file.stream = &r.source
	// Each ReadAt of age allocates a chunk, so small reads are buffered.
	buffered := bufio.NewReaderSize(io.NewSectionReader(decrypted, from, r.left), int(min(r.left, chunkSize)))
	r.decrypted = buffered
	if r.left > 0 {
		_, err = buffered.Peek(1)
	}
	return err
}

// sparseFile shows an age file to age.DecryptReaderAt: first its ends, and then the chunks of one
// response, which age must read in order.
type sparseFile struct {
	ends
	stream io.Reader // nil while age reads the ends
	at     int64     // the position of stream in the file
}

func (f *sparseFile) ReadAt(p []byte, off int64) (int, error) {
	switch {
	case f.stream == nil && off < f.head:
		return bytes.NewReader(f.start).ReadAt(p, off)
	case f.stream == nil:
		return bytes.NewReader(f.last).ReadAt(p, off-f.chunkStart(f.chunks-1))
	case off != f.at:
		return 0, fmt.Errorf("age reads byte %d, but the response is at byte %d", off, f.at)
	}
	n, err := io.ReadFull(f.stream, p)
	f.at += int64(n)
	return n, err
}

// endsCache has the ends of the objects that were read last.
type endsCache struct {
	mu      sync.Mutex   // guards entries
	entries []*endsEntry // the most recently used is last
}

type endsEntry struct {
	name  string
	ready chan struct{} // closed when the load has ended
	ends  *ends         // nil if the load failed
}

// get returns the ends of an object, and whether this call loaded them. Concurrent calls share one
// load, because a reader asks for several ranges at once.
func (c *endsCache) get(ctx context.Context, name string, load func() (*ends, error)) (*ends, bool, error) {
	entry, isNew := c.use(name)
	if isNew {
		defer close(entry.ready)
		var err error
		if entry.ends, err = load(); err != nil {
			c.forget(name)
		}
		return entry.ends, true, err
	}
	select {
	case <-ctx.Done():
		return nil, false, fmt.Errorf("get %s: %w", name, ctx.Err())
	case <-entry.ready:
	}
	if entry.ends != nil {
		return entry.ends, false, nil
	}
	known, err := load() // the other caller's context may have ended
	return known, true, err
}

func (c *endsCache) use(name string) (entry *endsEntry, isNew bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.entries, func(e *endsEntry) bool { return e.name == name })
	if i >= 0 {
		entry = c.entries[i]
		c.entries = append(slices.Delete(c.entries, i, i+1), entry)
		return entry, false
	}
	if len(c.entries) == maxEnds {
		c.entries = slices.Delete(c.entries, 0, 1)
	}
	entry = &endsEntry{name: name, ready: make(chan struct{})}
	c.entries = append(c.entries, entry)
	return entry, true
}

func (c *endsCache) forget(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries = slices.DeleteFunc(c.entries, func(e *endsEntry) bool { return e.name == name })
}
