package store

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5" //nolint:gosec // S3 prescribes it as a checksum
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"

	"github.com/minio/minio-go/v7"

	"balsa/internal/memory"
)

// A bucket with Object Lock takes only uploads that begin with their checksum, so the object must
// pass through memory. Other buckets get a stream, once one upload has worked without a checksum.
// An object beyond memory.Upload is sent in parts of partSize, if the bucket needs checksums.
const partSize = 16 << 20

func (b *bucket) Put(ctx context.Context, name string, body io.Reader, size int64) error {
	needsChecksum := b.needsChecksum.Load()
	if size <= memory.Upload.Bytes() && (needsChecksum || !b.takesStreams.Load()) {
		content := make([]byte, size)
		if _, err := io.ReadFull(body, content); err != nil {
			return b.counters.result(fmt.Errorf("put %s: read the body: %w", b.where(name), err))
		}
		return b.call(ctx, "put", name, func() error { return b.putBytes(ctx, name, content, putOptions()) })
	}
	lent := &lentReader{source: &countedReader{source: body, bytes: &b.counters.up}}
	return b.callOnce(ctx, "put", name, func() (err error) {
		if options := putOptions(); needsChecksum {
			options.SendContentMd5, options.PartSize = true, partSize
			_, err = b.client().Client.PutObject(ctx, b.name, b.prefix+name, lent, size, options)
		} else {
			_, err = b.client().PutObject(ctx, b.name, b.prefix+name, lent, size, "", "", options)
			b.learnFromPlainPut(err)
		}
		if readErr := lent.takeBack(); readErr != nil {
			return bodyError{readErr}
		}
		return err
	})
}

// putOptions replaces chunk signatures with UNSIGNED-PAYLOAD.
func putOptions() minio.PutObjectOptions { return minio.PutObjectOptions{DisableContentSha256: true} }

// putBytes sends an object in one PUT, with Content-MD5 if the bucket turns out to need that.
func (b *bucket) putBytes(ctx context.Context, name string, content []byte, options minio.PutObjectOptions) error {
	send := func(checksum string) error {
		// The wrapper hides Seek, with which the client would retry on its own.
		body := &countedReader{source: bytes.NewReader(content), bytes: &b.counters.up}
		_, err := b.client().PutObject(ctx, b.name, b.prefix+name, body, int64(len(content)), checksum, "", options)
		return err
	}
	var first error
	if !b.needsChecksum.Load() {
		err := send("")
		b.learnFromPlainPut(err)
		// A store that refuses a large body may close the connection before its answer is read.
		if _, cut := errors.AsType[*url.Error](err); cut && len(content) > blockSize && !errors.Is(err, errStalled) {
			first = err
		} else if !lacksChecksum(minio.ToErrorResponse(err)) {
			return err
		}
	}
	sum := md5.Sum(content) //nolint:gosec // see the import
	if err := send(base64.StdEncoding.EncodeToString(sum[:])); err != nil {
		return cmp.Or(first, err)
	}
	return nil
}

// learnFromPlainPut notes the result of a PUT without a checksum.
func (b *bucket) learnFromPlainPut(err error) {
	if err == nil {
		b.takesStreams.Store(true)
	} else if lacksChecksum(minio.ToErrorResponse(err)) {
		b.needsChecksum.Store(true)
	}
}

func lacksChecksum(r minio.ErrorResponse) bool {
	return r.StatusCode == http.StatusBadRequest && mentions(r, "content-md5", "contentmd5", "checksum")
}

// bodyError is an error of the body of a Put. It says nothing about this store.
type bodyError struct{ error }

// lentReader lends the body of a Put to net/http, which may still read after it has a response.
type lentReader struct {
	mu     sync.Mutex // guards all fields, and is held during a read
	source io.Reader  // nil after takeBack
	err    error
}

func (r *lentReader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.source == nil {
		return 0, io.EOF
	}
	n, err := r.source.Read(p)
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}

// takeBack ends all reading, and returns the source's error.
func (r *lentReader) takeBack() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.source = nil
	return r.err
}
