package store

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
)

// bucket keeps objects below a prefix in a bucket of S3.
type bucket struct {
	keys     *accessKeys
	counters *counters
	name     string
	prefix   string // "" or with a slash at its end
	endpoint endpoint
	lookup   minio.BucketLookupType
	network  http.RoundTripper
	follows  bool // see Config.FollowRegion
	current  atomic.Pointer[regionalClient]

	// What the answers of the store have shown about it.
	keepsConditions, ignoresConditions atomic.Bool
	takesStreams, needsChecksum        atomic.Bool
	versions                           versions
}

// where names an object for people.
func (b *bucket) where(name string) string {
	where := strings.TrimSuffix("s3://"+b.name+"/"+b.prefix+name, "/")
	if b.endpoint.isAmazon() {
		return where
	}
	return where + " at " + b.endpoint.Host
}

// call is callOnce for a request that can be repeated. It may follow the bucket to its region.
func (b *bucket) call(ctx context.Context, op, name string, request func() error) error {
	return b.callOnce(ctx, op, name, func() error {
		region := b.client().region
		err := request()
		r := minio.ToErrorResponse(err)
		if b.follows && isWrongRegion(r) && r.Region != "" && r.Region != region && b.connect(r.Region) == nil {
			return request()
		}
		return err
	})
}

// callOnce runs one operation with current credentials, and explains and counts its error.
func (b *bucket) callOnce(ctx context.Context, op, name string, request func() error) error {
	err := b.keys.refresh(ctx)
	if err == nil {
		if err = request(); err == nil {
			return nil
		}
		err = b.explain(op, err)
	}
	return b.counters.result(fmt.Errorf("%s %s: %w", op, b.where(name), cmp.Or(ctx.Err(), err)))
}

func (b *bucket) Get(ctx context.Context, name string, from, length int64) (body io.ReadCloser, size int64, err error) {
	err = b.call(ctx, "get", name, func() (err error) {
		body, size, err = b.get(ctx, name, from, length)
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	_, n := clip(from, length, size)
	return b.counters.download(readCloser{namedReader{&exactReader{body, n}, b.where(name)}, body}), size, nil
}

func (b *bucket) get(ctx context.Context, name string, from, length int64) (io.ReadCloser, int64, error) {
	var options minio.GetObjectOptions
	if length != ToEnd {
		options.Set("Range", fmt.Sprintf("bytes=%d-%d", from, from+max(length, 1)-1)) // HTTP has no empty range
	} else if from > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-", from))
	}
	body, info, header, err := b.client().GetObject(ctx, b.name, b.prefix+name, options)
	if minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
		size, sizeErr := b.size(ctx, name)
		if sizeErr != nil || size > from {
			return nil, 0, cmp.Or(sizeErr, err)
		}
		return http.NoBody, size, nil
	}
	if err != nil {
		return nil, 0, err
	}
	size, contentRange := info.Size, header.Get("Content-Range")
	if size < 0 && contentRange == "" { // a proxy sends the body in chunks
		size, err = b.size(ctx, name)
	}
	if err == nil {
		size, err = checkRange(contentRange, size, from, length)
	}
	if err != nil {
		_ = body.Close()
		return nil, 0, err
	}
	return body, size, nil
}

// checkRange returns the size of the object if a response starts with the range that Get wants.
func checkRange(contentRange string, contentLength, from, length int64) (int64, error) {
	first, last, size := int64(0), contentLength-1, contentLength
	if contentRange != "" {
		if _, err := fmt.Sscanf(contentRange, "bytes %d-%d/%d", &first, &last, &size); err != nil {
			size = -1
		}
	}
	if _, n := clip(from, length, size); size < 0 || n > 0 && (first != from || last < from+n-1) {
		return 0, fmt.Errorf("%w: the store answered a read from byte %d with the range %q: "+
			"it, and every proxy before it, must support the header Range", ErrSettings, from, contentRange)
	}
	return size, nil
}

func (b *bucket) size(ctx context.Context, name string) (int64, error) {
	info, err := b.client().StatObject(ctx, b.name, b.prefix+name, minio.StatObjectOptions{})
	if err == nil && info.Size < 0 {
		return 0, fmt.Errorf("%w: the store sends no Content-Length: check the proxies before it", ErrSettings)
	}
	return info.Size, err
}

// namedReader adds the object's place to the errors of its body.
type namedReader struct {
	source io.Reader
	where  string
}

func (r namedReader) Read(p []byte) (int, error) {
	n, err := r.source.Read(p)
	if err != nil && err != io.EOF { //nolint:errorlint // only a bare io.EOF is the end
		err = fmt.Errorf("get %s: %w", r.where, err)
	}
	return n, err
}

func (b *bucket) List(ctx context.Context, folder string) ([]string, error) {
	prefix := b.prefix
	if folder != "" {
		prefix += folder + "/"
	}
	var names []string
	err := b.call(ctx, "list", folder, func() error {
		options := minio.ListObjectsOptions{Prefix: prefix, FetchOwner: new(false)}
		for object := range b.client().ListObjectsIter(ctx, b.name, options) {
			if object.Err != nil {
				return object.Err
			}
			// Web consoles create an empty object with the name of the folder itself.
			if name, ok := strings.CutPrefix(object.Key, prefix); ok && name != "" {
				names = append(names, name)
			}
		}
		return ctx.Err() // the iterator ends silently with its context
	})
	if err != nil {
		return nil, err
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func (b *bucket) Delete(ctx context.Context, name string) error {
	return b.call(ctx, "delete", name, func() error {
		err := b.client().RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{})
		if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
			return nil
		}
		if err == nil {
			b.checkVersions(ctx)
		}
		return err
	})
}

// copyFrom lets the store copy an object. It reports whether the copy is there with the right size.
func (b *bucket) copyFrom(ctx context.Context, from *bucket, fromName, toName string) bool {
	if b.keys.refresh(ctx) != nil || from.keys.refresh(ctx) != nil {
		return false
	}
	want, err := from.size(ctx, fromName)
	if err != nil {
		return false
	}
	_, err = b.client().CopyObject(ctx, from.name, from.prefix+fromName, b.name, b.prefix+toName,
		nil, minio.CopySrcOptions{}, minio.PutObjectOptions{})
	if err != nil {
		return false
	}
	// S3 may report a failed copy with status 200, which the client takes for success.
	got, err := b.size(ctx, toName)
	return err == nil && got == want
}
