package lease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"balsa/internal/timers"
)

// take makes this process the holder. Of several that try it from the same lease, a token lets one
// through.
func (h *Holder) take(ctx context.Context, l *Lease) error {
	if l != nil {
		if !h.disk.knows(l.Version) && l.Backup != nil {
			h.Publish(false, func(p *Progress) { *p = *l.Backup })
		}
		if own := h.Progress(); l.Backup != nil && l.Backup.Point() > own.Point() { // heartbeats skip the disk
			h.Publish(false, func(p *Progress) { p.Confirmed = l.Backup.Confirmed })
		}
		h.disk.note(l.Version) // so that many failed starts do not push it out
	} else if err := h.keepAbandoned(ctx); err != nil {
		return err
	}
	h.Publish(false, func(p *Progress) { p.resume(time.Now()) })
	if !h.Backup { // its objects may be deleted by hand now
		h.Publish(false, func(p *Progress) { *p = Progress{Confirmed: p.Confirmed} })
	}
	h.mu.Lock()
	h.changes, h.written = [2]time.Time{time.Now(), time.Now()}, time.Time{}
	h.mu.Unlock()
	token, err := h.race(ctx, l)
	if err != nil {
		return err
	}
	first := h.schedule(true)
	switch now, err := h.read(ctx); {
	case err != nil:
		return err
	case now != nil && !h.disk.knows(now.Version):
		return errLostRace
	}
	h.hasHead = false
	if err := h.writeRenewal(ctx, first); err != nil {
		h.renewWithin(shortPause)
		return err
	}
	if h.taken = true; h.disk.Joining {
		h.disk.Joining = false
		_ = h.disk.write(h.FS, h.Record) // the next renewal writes it too
	}
	h.mu.Lock()
	h.checked = first.from
	h.mu.Unlock()
	// The last token stays: it tells readers that there is a lease.
	h.deleteObjects(ctx, []string{token, path.Base(h.renewals.Name())}, tokenKind, renewalKind, heartbeatKind)
	return nil
}

const errLostRace = copyError("another copy of its data directory has started at the same time, and has the lease")

// race creates the token for the succession to a lease, and returns its base name.
func (h *Holder) race(ctx context.Context, l *Lease) (string, error) {
	after := Version{Process: "none", Sequence: uint64(h.claim.Timeline())}
	if l != nil {
		after = l.Version
	}
	token := fmt.Sprintf("%s%d-%s-%d", tokenPrefix(h.Node), h.claim.Archive, after.Process, after.Sequence)
	if _, err := h.advance(); err != nil {
		return "", err
	}
	won, err := createOnce(ctx, h.Store, LeasesFolder+"/"+token, []byte(h.process))
	if err != nil || h.disk.knows(Version{Process: string(won)}) { // an earlier process may have crashed here
		return token, err
	}
	return "", h.awaitWinner(ctx, LeasesFolder+"/"+token)
}

var errStaleToken = errors.New("deleted the token of a process that never took the lease")

// awaitWinner returns errLostRace when the owner of a token has written the lease. The token alone
// proves no rival: it may be damaged, or its owner may have died together with its disk.
func (h *Holder) awaitWinner(ctx context.Context, token string) error {
	for waited := time.Duration(0); ; waited += shortPause {
		switch l, err := h.read(ctx); {
		case err != nil:
			return err
		case l != nil && !h.disk.knows(l.Version):
			return errLostRace
		case waited >= WatchTime:
			return cmp.Or(h.Store.Plain.Delete(ctx, token), errStaleToken)
		case !timers.Sleep(ctx, shortPause):
			return ctx.Err()
		}
	}
}

// deleteObjects deletes the node's objects of some kinds, except those with the kept base names. It
// ignores errors, because the next start tries again.
func (h *Holder) deleteObjects(ctx context.Context, kept []string, kinds ...string) {
	names, _ := h.Store.Plain.List(ctx, LeasesFolder)
	for _, name := range names {
		matches := func(kind string) bool { return strings.HasPrefix(name, nodePrefix(h.Node)+kind) }
		if slices.ContainsFunc(kinds, matches) && !slices.Contains(kept, name) {
			_ = h.Store.Plain.Delete(ctx, LeasesFolder+"/"+name)
		}
	}
}

// keepAbandoned takes the confirmed spans over from the node's lease in an earlier timeline, which the next
// write replaces. A restore to that timeline needs them to keep transactions whole.
func (h *Holder) keepAbandoned(ctx context.Context) error {
	if h.claim.Timeline() == 1 {
		return nil
	}
	l, err := Read(ctx, h.Store, h.Node)
	if l != nil && l.Backup != nil && l.Claim.Archive == h.claim.Archive && l.Claim.Timeline() < h.claim.Timeline() {
		spans := slices.Concat(l.Backup.Abandoned, l.Backup.Confirmed)
		h.Publish(false, func(p *Progress) { p.Abandoned = spans[max(len(spans)-maxSpans, 0):] })
	}
	return err
}
