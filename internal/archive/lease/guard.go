package lease

import (
	"context"
	"fmt"
	"io"

	"balsa/internal/archive/store"
)

// Guarded returns the store for all writers of the node. It refuses to put and to delete without a
// valid lease, and has the lease renewed soon after each change.
func (h *Holder) Guarded() *store.Opened {
	guarded := *h.Store
	guarded.Store, guarded.Plain = guard{h.Store.Store, h}, guard{h.Store.Plain, h}
	return &guarded
}

type guard struct {
	store.Store
	holder *Holder
}

func (g guard) Put(ctx context.Context, name string, body io.Reader, size int64) error {
	return g.holder.underLease(ctx, func() error { return g.Store.Put(ctx, name, body, size) })
}

func (g guard) Delete(ctx context.Context, name string) error {
	return g.holder.underLease(ctx, func() error { return g.Store.Delete(ctx, name) })
}

func (h *Holder) underLease(ctx context.Context, change func() error) error {
	if expired := func() bool { return !h.isValid() }; expired() {
		if err := h.renewIf(ctx, expired, false); err != nil {
			return err
		}
		if expired() {
			return fmt.Errorf("%w: the store took more than %v to renew it", ErrNotHeld, validity)
		}
	}
	defer h.renewWithin(shortPause)
	return change()
}
