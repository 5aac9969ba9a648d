package lease

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"balsa/internal/timers"
	"balsa/protocol/rules/archiving"
	"balsa/server/platform/store"
)

// Cluster is the knowledge about the node's cluster that Acquire needs. All fields are required.
type Cluster struct {
	// Promotion is the id of the last promotion in the cluster's metadata; empty if there is none.
	Promotion string
	// Retention is that of the backup in the store; 0 if there is none.
	Retention time.Duration
	// Peers returns the states of the other nodes that answer.
	Peers func(context.Context) map[int32]State
	// Ahead is asked if the store has no lease of this node. It says how the archive's objects are
	// ahead of the node's disk, or returns "". renewed is the time of the last renewal that the disk
	// knows; zero if there was none.
	Ahead func(ctx context.Context, renewed time.Time) (string, error)
}

// Acquire takes the lease in the timeline of a claim. It may wait for LongestWatch. The error is
// ErrFenced if the node is a copy; it has then changed nothing in the store.
//
// If the store is full, a node whose disk knows the lease holds it without a write, so that it can
// delete. It gives the lease up when the store has room again.
func (h *Holder) Acquire(ctx context.Context, c Claim, cluster Cluster) error {
	h.renewing.Lock()
	defer h.renewing.Unlock()
	h.claim, h.taken = c, false
	h.change(func(s *State) { s.Held, s.Timeline = false, max(c.Timeline(), h.disk.Timeline) })
	err := h.follow(c, cluster.Promotion)
	var l *Lease
	if err == nil {
		l, err = h.await(ctx, cluster)
	}
	if err == nil {
		h.disk.LastOrder = cluster.Promotion
		if err = h.take(ctx, l); errors.Is(err, store.ErrFull) && l != nil {
			err = nil
			h.change(func(s *State) { s.Full = true })
		}
	}
	if err == nil {
		h.mu.Lock()
		h.state.Held, h.state.Copy, h.state.CopyIn, h.state.Rival = true, "", 0, ""
		h.mu.Unlock()
	}
	if copied, ok := errors.AsType[copyError](err); ok {
		if h.disk.Copy == "" {
			h.disk.Copy = string(copied)
			if err := h.disk.write(h.FS, h.Record); err != nil {
				h.Logger.Warn("cannot note that this node is a copy", "err", err)
			}
		}
		return h.standBy(ctx, string(copied))
	}
	if suspected, ok := errors.AsType[suspicion](err); ok {
		return h.standBy(ctx, string(suspected))
	}
	return err
}

// Inspect returns ErrFenced if the lease shows at first sight that the node is a copy. It is for a
// node that has not found its cluster, and it changes nothing but the State.
func (h *Holder) Inspect(ctx context.Context, c Claim) error {
	h.renewing.Lock()
	defer h.renewing.Unlock()
	h.claim = c
	l, err := h.read(ctx)
	if l == nil || h.disk.Joining || h.disk.knows(l.Version) {
		return err
	}
	return h.standBy(ctx, h.copyOf(l).Error())
}

// MayPromote reports whether the node is to carry out a promotion that its metadata orders.
func (h *Holder) MayPromote(id string) bool {
	h.renewing.Lock()
	defer h.renewing.Unlock()
	return h.State().Copy != "" && id != h.disk.LastOrder
}

// copyError is evidence that the node's disk is a copy.
type copyError string

func (e copyError) Error() string { return string(e) }

// suspicion fences a node only while its cause lasts.
type suspicion string

func (e suspicion) Error() string { return string(e) }

// follow moves the disk record to the timeline of a claim. It fails if that timeline is another
// cluster's, or if the node is known to be a copy.
func (h *Holder) follow(c Claim, promotion string) error {
	switch disk, p := &h.disk, c.Promotion; {
	case disk.isIn(c):
	case disk.Archive == c.Archive && disk.Timeline > c.Timeline():
		return suspicion(fmt.Sprintf("the archive is from before this cluster's promotion to timeline %d", disk.Timeline))
	case p.ID != "" && p.ID != promotion:
		return copyError(fmt.Sprintf("another copy of this cluster was promoted at %s, and has timeline %d",
			formatTime(time.UnixMilli(p.Began)), p.Timeline))
	default:
		disk.enter(c)
		h.copiedPeer = nil
		h.Publish(false, func(p *Progress) { *p = Progress{} })
		h.change(func(s *State) { s.Copy, s.CopyIn, s.Rival = disk.Copy, 0, "" })
	}
	if h.disk.Copy != "" {
		return copyError(h.disk.Copy)
	}
	return nil
}

// standBy fences the node, and notes whether another process uses its lease.
func (h *Holder) standBy(ctx context.Context, reason string) error {
	rival := ""
	if l, err := Read(ctx, h.Store, h.Node); err != nil {
		rival = h.State().Rival
	} else if l != nil && !l.Released && l.Process != h.process && h.unchangedFor(l) < l.watchTime() {
		rival = l.Holder
	}
	var copyIn uint64
	if h.disk.Copy != "" && h.disk.isIn(h.claim) {
		copyIn = h.claim.ID()
	}
	h.change(func(s *State) { s.Checked, s.Copy, s.CopyIn, s.Rival = true, reason, copyIn, rival })
	return fmt.Errorf("%w: %s", ErrFenced, reason)
}

// unchangedFor returns the time since this process first saw a write of another process's lease.
func (h *Holder) unchangedFor(l *Lease) time.Duration {
	if !l.isSameWrite(&h.seen) {
		h.seen, h.seenAt = *l, time.Now()
	}
	return time.Since(h.seenAt)
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// peerWait bounds the wait for nodes that have not compared their disks with the store yet.
const peerWait = 3 * time.Second

// await returns the node's lease, or nil, once no other process can be using it.
func (h *Holder) await(ctx context.Context, cluster Cluster) (*Lease, error) {
	var last Lease
	// Only the pauses count. While a request hangs, those of a living holder may hang as well.
	var waited, unchanged time.Duration
	for {
		l, err := h.read(ctx)
		watched := l
		if err == nil && l == nil {
			watched, err = h.readRemains(ctx)
		}
		if err == nil {
			err = h.vet(ctx, l, watched, cluster, waited == 0)
		}
		if err != nil {
			return nil, err
		}
		h.change(func(s *State) { s.Checked = true })
		pause, inherits := shortPause, l != nil && !h.disk.knows(l.Version)
		if watched != nil && !watched.isSameWrite(&last) {
			// A heartbeat shows a living holder. At first, it may be the late write of a dead one.
			if watched.follows(&last) && waited > WatchTime && h.disk.knows(watched.Version) {
				return nil, h.copyOf(watched)
			}
			last, unchanged = *watched, 0
		}
		if h.isVacant(l) || unchanged >= l.watchTime() {
			leased, agreed, err := h.askPeers(ctx, cluster, inherits, waited < peerWait)
			if agreed && err == nil {
				h.noteFreezes(l, leased, cluster.Retention)
			}
			if agreed || err != nil {
				return l, err
			}
			pause /= 5
		} else if inherits { // a new disk in a copy would wait for ever, because the original renews
			if _, _, err := h.askPeers(ctx, cluster, false, false); err != nil {
				return nil, err
			}
		}
		if !timers.Sleep(ctx, pause) {
			return nil, ctx.Err()
		}
		waited, unchanged = waited+pause, unchanged+pause
	}
}

// readRemains returns the latest of the objects that are left of a lost lease, or nil.
func (h *Holder) readRemains(ctx context.Context) (last *Lease, err error) {
	names, err := h.Store.Plain.List(ctx, LeasesFolder)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if node, ok := NodeOf(name); !ok || node != h.Node || strings.HasPrefix(name, tokenPrefix(node)) {
			continue
		}
		l, err := readObject(ctx, h.Store, LeasesFolder+"/"+name, h.Node)
		if err != nil {
			return nil, err
		}
		// The heartbeat of a process without the lease has no sequence.
		if l != nil && l.Sequence > 0 && h.disk.isIn(l.Claim) &&
			(last == nil || l.Sequence > last.Sequence || l.follows(last)) {
			last = l
		}
	}
	return last, nil
}

// vet returns a copyError if the store is ahead of the disk. watched is l, or its remains.
func (h *Holder) vet(ctx context.Context, l, watched *Lease, cluster Cluster, first bool) error {
	switch disk := &h.disk; {
	case watched != nil && !disk.knows(watched.Version) && !disk.Joining:
		return h.copyOf(watched)
	case l == nil && first && !disk.Joining && h.State().Version == Version{} &&
		(disk.Promotion == "" || len(disk.Versions) > 0):
		ahead, err := cluster.Ahead(ctx, disk.Renewed)
		if ahead != "" {
			return copyError("its data directory is a copy of the past: " + ahead)
		}
		return err
	}
	return nil
}

func (h *Holder) copyOf(l *Lease) copyError {
	return copyError(fmt.Sprintf("its data directory is a copy of the past: "+
		"node %d has used the archive since, at %s from %s",
		h.Node, formatTime(l.Renewed), l.Holder))
}

// isVacant reports whether no other process can be using a lease. A copy of a stopped node must
// wait although the lease is released, so that the original comes first if both start.
func (h *Holder) isVacant(l *Lease) bool {
	if l == nil {
		return len(h.disk.Versions) == 0 || h.State().Version != Version{}
	}
	if l.Process == h.process {
		return !h.isForeign(l)
	}
	// This process has the lock of the data directory, so an earlier one in that directory has ended.
	sameDirectory := h.Instance != "" && l.Instance == h.Instance
	return sameDirectory || l.Released && l.Holder == h.Holder
}

// askPeers reports whether the cluster is the archive's. A node with a lease proves that. Otherwise
// the whole cluster has been down, and one copy among the nodes shows that all are: the images of
// the others may be too young to tell. A node that inherits a lease needs the proof. leased is the
// state of the node with a lease, or nil.
func (h *Holder) askPeers(
	ctx context.Context, cluster Cluster, inherits, waits bool,
) (leased *State, agreed bool, err error) {
	unchecked := false
	for node, peer := range cluster.Peers(ctx) {
		switch {
		case peer.Held:
			return &peer, true, nil
		case peer.CopyIn != 0 && peer.CopyIn == h.claim.ID():
			h.copiedPeer = &node
		case !peer.Checked:
			unchecked = true
		case h.copiedPeer != nil && *h.copiedPeer == node: // it has joined with an empty disk
			h.copiedPeer = nil
		}
	}
	switch {
	case h.copiedPeer != nil:
		err = suspicion(fmt.Sprintf("node %d of its cluster is a copy of the past, so this node may be one too. "+
			"If only that node was rolled back, let it join with an empty data directory", *h.copiedPeer))
	case inherits && (archiving.Promote{ID: cluster.Promotion}).IsRecovery() &&
		cluster.Promotion != h.claim.Promotion.ID:
		err = suspicion("its cluster was recovered, and no node has a disk that knows its lease")
	case inherits:
		err = errors.New("this node has a new disk, and waits until another node has its lease")
	}
	return nil, err == nil && (!unchecked || !waits), err
}
