package store

import (
	"cmp"
	"context"
)

// Copy copies an object. If both stores have the same S3 endpoint and the same key, the store makes
// the copy, and Copy compares only the sizes. Otherwise, or if that fails, the bytes pass through
// this process and PutChecked.
func Copy(ctx context.Context, from *Opened, fromName string, to *Opened, toName string) error {
	if err := cmp.Or(checkName(ctx, fromName), checkName(ctx, toName)); err != nil {
		return err
	}
	sameStore := from.bucket != nil && to.bucket != nil && from.bucket.endpoint == to.bucket.endpoint
	if sameStore && to.key.covers(from.key) && to.bucket.copyFrom(ctx, from.bucket, fromName, toName) {
		return nil
	}
	body, size, err := from.Get(ctx, fromName, 0, ToEnd)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	return PutChecked(ctx, to, toName, body, size)
}
