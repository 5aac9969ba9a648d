package store

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"

	"balsa/internal/timers"
)

const (
	// conflictTries limits the attempts of a conditional PUT that meets a concurrent one.
	conflictTries = 5
	// rewritePause is the wait before an object is written again. Some stores take only one write a
	// second to an object.
	rewritePause = 1100 * time.Millisecond
)

// PutIfAbsent implements Backend with If-None-Match. Some stores ignore that header, so a
// success counts only once this store has refused such a PUT. Until then the PUT is repeated.
func (b *bucket) PutIfAbsent(ctx context.Context, name string, content []byte) error {
	if b.ignoresConditions.Load() {
		return errors.ErrUnsupported
	}
	if err := b.putIfNoneMatch(ctx, name, content); err != nil || b.keepsConditions.Load() {
		return err
	}
	if !timers.Sleep(ctx, rewritePause) {
		return ctx.Err()
	}
	switch err := b.putIfNoneMatch(ctx, name, content); {
	case errors.Is(err, ErrExists):
		return nil
	case err == nil:
		b.ignoresConditions.Store(true)
	}
	return errors.ErrUnsupported // after any other answer, too: the object is written
}

func (b *bucket) putIfNoneMatch(ctx context.Context, name string, content []byte) error {
	options := putOptions()
	options.SetMatchETagExcept("*")
	return b.call(ctx, "create", name, func() error {
		for try := 1; ; try++ {
			err := b.putBytes(ctx, name, content, options)
			switch r := minio.ToErrorResponse(err); {
			case r.StatusCode == http.StatusPreconditionFailed:
				b.keepsConditions.Store(true)
				return ErrExists
			case r.StatusCode == http.StatusNotImplemented,
				r.StatusCode == http.StatusBadRequest && b.remedy(r) == "" && !isFull(r):
				return errors.ErrUnsupported
			case r.StatusCode != http.StatusConflict || try == conflictTries || !timers.Sleep(ctx, retryPause):
				return err
			}
		}
	})
}
