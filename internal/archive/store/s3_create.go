package store

import (
	"context"
	"errors"
	"net/http"

	"github.com/minio/minio-go/v7"

	"balsa/internal/timers"
)

// conflictTries limits the attempts of a conditional PUT that meets a concurrent one.
const conflictTries = 5

// PutIfAbsent implements Conditional with If-None-Match. Some stores ignore that header, so a
// success counts only once this store has refused such a PUT. Until then the PUT is repeated.
func (b *bucket) PutIfAbsent(ctx context.Context, name string, content []byte) error {
	if b.ignoresConditions.Load() {
		return errors.ErrUnsupported
	}
	if err := b.putIfNoneMatch(ctx, name, content); err != nil || b.keepsConditions.Load() {
		return err
	}
	err := b.putIfNoneMatch(ctx, name, content)
	if errors.Is(err, ErrExists) {
		return nil
	}
	if err == nil {
		b.ignoresConditions.Store(true)
		return errors.ErrUnsupported
	}
	return err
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
			case r.StatusCode == http.StatusNotImplemented, r.StatusCode == http.StatusBadRequest && b.remedy(r) == "":
				return errors.ErrUnsupported
			case r.StatusCode != http.StatusConflict || try == conflictTries || !timers.Sleep(ctx, retryPause):
				return err
			}
		}
	})
}
