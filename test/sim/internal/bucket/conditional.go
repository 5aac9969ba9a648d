package bucket

import (
	"context"
	"slices"

	"balsa/server/platform/store"
)

// Conditional is a Client of a store that has conditional writes.
type Conditional struct{ *Client }

// PutIfAbsent implements store.Conditional.
func (c Conditional) PutIfAbsent(ctx context.Context, name string, content []byte) error {
	return c.upload(ctx, name, slices.Clone(content), c.Bucket.putIfAbsent, store.ErrExists)
}
