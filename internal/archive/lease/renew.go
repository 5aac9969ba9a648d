package lease

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"
)

// renewIf renews a lease that is held, if that is still needed after the wait for other renewals.
func (h *Holder) renewIf(ctx context.Context, needed func() bool, release bool) error {
	if !h.State().Held {
		return ErrNotHeld // without waiting for Acquire
	}
	h.renewing.Lock()
	defer h.renewing.Unlock()
	switch {
	case !h.State().Held:
		return ErrNotHeld
	case !needed():
		return nil
	}
	began := time.Now()
	h.mu.Lock()
	h.due = began.Add(renewInterval)
	h.mu.Unlock()
	err := h.checkStillHeld(ctx)
	if err == nil {
		err = h.write(ctx, began, release)
	}
	if err != nil {
		h.renewWithin(shortPause) // this also wakes Keep if the lease is lost
		return fmt.Errorf("renew %s: %w", Name(h.Node), err)
	}
	return nil
}

// checkStillHeld gives the lease up if the claim is lost or replaced, or if the lease has another
// holder. Acquire then finds out why. A lease that is missing or older is written again: the store
// has lost a write.
func (h *Holder) checkStillHeld(ctx context.Context) error {
	var c Claim
	var claimErr error
	var reading sync.WaitGroup
	reading.Go(func() { c, claimErr = ReadClaim(ctx, h.Store) })
	l, err := h.read(ctx)
	reading.Wait()
	lost := claimErr == nil && c != h.claim || isClaimLost(claimErr) || l != nil && !h.disk.knows(l.Version)
	if lost {
		h.change(func(s *State) { s.Held = false })
		return ErrNotHeld
	}
	return cmp.Or(claimErr, err)
}

// read returns the node's lease in the present timeline, or nil.
func (h *Holder) read(ctx context.Context) (*Lease, error) {
	l, err := Read(ctx, h.Store, h.Node)
	if l != nil && !h.disk.isIn(l.Claim) {
		l = nil
	}
	return l, err
}

// advance stores the next version in the disk record, and returns it.
func (h *Holder) advance() (Version, error) {
	next := h.disk
	version := Version{Process: h.process, Sequence: next.sequence() + 1}
	next.note(version)
	next.Renewed, next.Progress = time.Now().UTC(), h.Progress()
	if err := next.write(h.FS, h.Record); err != nil {
		return Version{}, err
	}
	h.disk = next
	return version, nil
}

// write writes the lease. It is valid from began on: the store was read after that time.
func (h *Holder) write(ctx context.Context, began time.Time, release bool) error {
	version, err := h.advance()
	if held := h.State(); err != nil && held.Held {
		// Uploads are the remedy for a full disk, so they go on under the last version.
		version, err = held.Version, nil
	}
	if err != nil {
		return err
	}
	l := Lease{
		Claim: h.claim, Node: h.Node, Version: version, Renewed: time.Now().UTC(),
		Holder: h.Holder, Instance: h.Instance, Released: release,
	}
	if h.Backup {
		l.Backup = new(h.Progress())
	}
	if err := l.write(ctx, h.Store); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.renewed, h.state.Version, h.state.Held = began, version, true
	return nil
}
