package lease

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"balsa/server/platform/store"
)

// whileHeld runs a step of the holder, after the wait for other steps. A failure brings the next
// renewal forward, but less so after a minute of failures.
func (h *Holder) whileHeld(ctx context.Context, step func(context.Context) error) error {
	if !h.State().Held {
		return ErrNotHeld // without waiting for Acquire
	}
	h.renewing.Lock()
	defer h.renewing.Unlock()
	if !h.State().Held {
		return ErrNotHeld
	}
	if err := step(ctx); err != nil {
		pause := shortPause
		h.change(func(s *State) {
			if s.Full = errors.Is(err, store.ErrFull); s.Held && age(h.written) > time.Minute {
				pause = renewInterval
			}
		})
		h.renewWithin(pause) // this also wakes Keep if the lease is lost
		return fmt.Errorf("renew the lease of node %d: %w", h.Node, err)
	}
	return nil
}

// keepAlive writes a heartbeat if the node has been idle since its last renewal, and else a renewal.
func (h *Holder) keepAlive(ctx context.Context) error {
	h.mu.Lock()
	idle := !h.changed && h.pause > renewInterval && age(h.checked) < idleRenewInterval && !h.isOverdue()
	h.mu.Unlock()
	if !idle {
		return h.renew(ctx)
	}
	// A heartbeat needs no check: it has its own object, and readers ignore that of a former holder.
	return h.write(ctx, h.schedule(false), h.last.Version, h.heartbeats.Put)
}

// renew checks the lease, and writes its next version.
func (h *Holder) renew(ctx context.Context) error {
	next := h.schedule(true)
	if err := h.check(ctx); err != nil {
		return err
	}
	if h.taken {
		return h.writeRenewal(ctx, next)
	}
	// The store was full. Once it has room, Acquire watches again: a living holder could not write either.
	object, err := h.describe(Version{Process: h.process}).encode()
	if err == nil {
		err = h.heartbeats.Put(ctx, object)
	}
	if err != nil {
		return err
	}
	return h.giveUp()
}

// isOverdue reports whether the last write of the lease no longer keeps a successor waiting. The
// caller holds mu.
func (h *Holder) isOverdue() bool { return age(h.written) >= h.pause+validity-renewInterval }

// period is the time for which a write of the lease counts.
type period struct {
	from  time.Time
	pause time.Duration
}

// schedule begins a write of the lease, and plans the next. The pauses grow while the node is idle.
func (h *Holder) schedule(renewal bool) period {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := period{time.Now(), min(max(h.quietFor(), renewInterval), heartbeatInterval)}
	if renewal || !h.changed {
		h.due, h.changed = p.from.Add(p.pause), false
	}
	return p
}

func (h *Holder) giveUp() error {
	h.change(func(s *State) { s.Held = false })
	return ErrNotHeld
}

// check gives the lease up if the claim is lost or replaced, or if the lease has a version that the
// disk does not know. Acquire then finds out why. A missing or older object is written again: the
// store has lost a write.
func (h *Holder) check(ctx context.Context) error {
	began := time.Now()
	h.mu.Lock()
	recent := age(h.checked) < shortPause // as in the renewal after a lone write
	overdue := h.isOverdue()
	h.mu.Unlock()
	c := h.claim
	var head *Lease
	var claimErr, headErr error
	var reading sync.WaitGroup
	if !recent {
		reading.Go(func() { c, claimErr = ReadClaim(ctx, h.Store) })
		reading.Go(func() { head, headErr = readObject(ctx, h.Store, Name(h.Node), h.Node) })
	}
	own, err := h.readOwn(ctx, overdue)
	reading.Wait()
	if claimErr == nil && c != h.claim || isClaimLost(claimErr) || h.isForeign(head) || h.isForeign(own) {
		return h.giveUp()
	}
	if err := cmp.Or(claimErr, headErr, err); err != nil || recent {
		return err
	}
	if h.hasHead = head != nil && head.Process == h.process && head.Claim == h.claim; !h.hasHead && h.taken {
		h.renewWithin(shortPause)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.checked = began
	return nil
}

// readOwn returns the last renewal of this process, or with whole also a later heartbeat. The store
// has a later one than the process knows if a virtual machine runs from a snapshot of its memory.
func (h *Holder) readOwn(ctx context.Context, whole bool) (*Lease, error) {
	if name := h.renewals.Name(); name != "" && !whole {
		if l, err := readObject(ctx, h.Store, name, h.Node); l != nil || err != nil {
			return l, err
		}
	}
	return h.read(ctx)
}

// isForeign reports whether a lease of the present timeline was written without this disk, or by a
// clone of this process. l may be nil.
func (h *Holder) isForeign(l *Lease) bool {
	return l != nil && h.disk.isIn(l.Claim) &&
		(!h.disk.knows(l.Version) || l.Process == h.process && l.Count > h.last.Count)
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

// nextVersion is advance for a node that may have the lease already.
func (h *Holder) nextVersion() (Version, error) {
	version, err := h.advance()
	if err != nil && h.taken {
		// Uploads are the remedy for a full disk, so they go on under the last version.
		return h.last.Version, nil
	}
	return version, err
}

// writeRenewal writes the next version, and then the head if the store lacks it.
func (h *Holder) writeRenewal(ctx context.Context, p period) error {
	version, err := h.nextVersion()
	if err != nil {
		return err
	}
	return h.write(ctx, p, version, func(ctx context.Context, object []byte) error {
		err := h.renewals.Put(ctx, object)
		if err == nil && !h.hasHead {
			err = h.putHead(ctx, object)
		}
		return err
	})
}

func (h *Holder) putHead(ctx context.Context, object []byte) error {
	if err := h.Store.Plain.Put(ctx, Name(h.Node), bytes.NewReader(object), int64(len(object))); err != nil {
		return err
	}
	h.hasHead = true
	h.change(func(s *State) { s.Version = h.last.Version })
	return nil
}

// describe makes h.last the present state of the lease.
func (h *Holder) describe(version Version) *Lease {
	h.last = Lease{
		Claim: h.claim, Node: h.Node, Version: version, Renewed: time.Now().UTC(), Count: h.last.Count + 1,
		Holder: h.Holder, Instance: h.Instance,
	}
	if h.Backup {
		h.last.Backup = new(h.Progress())
	}
	return &h.last
}

// write stores a renewal or a heartbeat.
func (h *Holder) write(ctx context.Context, p period, version Version, put func(context.Context, []byte) error) error {
	l := h.describe(version)
	if l.Continued = true; p.pause > renewInterval {
		l.PauseNanos = int64(p.pause)
	}
	object, err := l.encode()
	if err == nil {
		err = put(ctx, object)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil {
		h.written, h.answered, h.pause = p.from, time.Now(), p.pause
		h.state.Sequence, h.state.Full = version.Sequence, false
		if l.Backup != nil && len(l.Backup.Confirmed) > 0 {
			h.state.Noted = l.Backup.Confirmed[len(l.Backup.Confirmed)-1]
		}
	} else {
		h.pause = min(h.pause, p.pause) // the write may have landed
	}
	return err
}

// release writes the whole lease to its head, and deletes the series.
func (h *Holder) release(ctx context.Context) error {
	if err := h.check(ctx); err != nil || !h.taken {
		return err
	}
	version, err := h.nextVersion()
	if err != nil {
		return err
	}
	l := h.describe(version)
	l.Released = true
	object, err := l.encode()
	if err == nil {
		err = h.putHead(ctx, object)
	}
	if err == nil {
		h.deleteObjects(ctx, nil, renewalKind+h.process, heartbeatKind+h.process)
	}
	return err
}

// age returns the time since t. It asks the wall clock too, because the monotonic one stands still
// while a machine is suspended.
func age(t time.Time) time.Duration { return max(time.Since(t), time.Since(t.Round(0))) }
