package lease

import (
	"context"
	"fmt"
	"io"
	"time"

	"balsa/server/platform/store"
)

// Guarded returns the store for all writers of the node. It refuses to put and to delete without a
// valid lease, and has the lease renewed soon after each change.
//
// A deletion needs only a check that the lease is still the node's, so a full store can be emptied.
// The same holds for an empty object, which is the marker of a deletion.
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
	return g.holder.underLease(ctx, size > 0, func() error { return g.Store.Put(ctx, name, body, size) })
}

func (g guard) Delete(ctx context.Context, name string) error {
	return g.holder.underLease(ctx, false, func() error { return g.Store.Delete(ctx, name) })
}

// underLease changes the store. adds says that the change adds data.
func (h *Holder) underLease(ctx context.Context, adds bool, change func() error) error {
	if h.dueStep(adds) != nil {
		err := h.whileHeld(ctx, func(ctx context.Context) error {
			if step := h.dueStep(adds); step != nil {
				return step(ctx)
			}
			return nil
		})
		if err != nil {
			return err
		}
		if h.dueStep(adds) != nil {
			return fmt.Errorf("%w: the store took more than %v to renew it", ErrNotHeld, validity)
		}
	}
	h.mu.Lock()
	h.changes = [2]time.Time{time.Now(), h.changes[0]}
	h.mu.Unlock()
	defer h.renewWithin(shortPause)
	return change()
}

// dueStep returns the step that must come before a change, or nil. Data is added only while the last
// write of the lease keeps a successor waiting.
func (h *Holder) dueStep(adds bool) func(context.Context) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case !h.state.Held || adds && h.isOverdue():
		return h.renew
	case age(h.checked) >= validity:
		return h.check
	}
	return nil
}
