package lease

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"balsa/log/vfs"
	"balsa/server/platform/store"
)

const (
	// renewInterval is the longest time between two renewals of a busy node, and heartbeatInterval
	// that between two heartbeats of an idle one.
	renewInterval, heartbeatInterval = 6 * time.Second, 42 * time.Second
	// idleRenewInterval is the longest time between two renewals of an idle node.
	idleRenewInterval = 5 * time.Minute
	// validity is the time after the start of a check in which the node may begin a change.
	validity = 9 * time.Second
	// WatchTime is how long a starting node watches the lease of a busy holder that may be alive.
	WatchTime = 12 * time.Second
	// LongestWatch is the same for an idle holder.
	LongestWatch = WatchTime + heartbeatInterval - renewInterval
	// shortPause is the time between two looks at a lease, the delay of the renewal after a write, and
	// the least time between two renewals. Some stores take one write a second to an object.
	shortPause = time.Second
	// busyTime is how long a node counts as busy after it has changed the store.
	busyTime = 15 * time.Second
)

// Config configures a Holder. All fields but Instance, Joining and Used are required.
type Config struct {
	Store  *store.Opened
	FS     vfs.FS
	Record string // the path of the disk record
	Node   int32
	// Holder and Instance are those of the Lease.
	Holder, Instance string
	// Joining says that the data directory is new, and its node joins a cluster.
	Joining bool
	// Used says that the data directory has worked with an archive, perhaps without a lease.
	Used   bool
	Backup bool // the node has the setting backup
	Logger *slog.Logger
}

// State is a node's standing with its lease.
type State struct {
	// Checked says that the node has compared its disk with the store.
	Checked bool `json:"checked,omitzero"`
	Held    bool `json:"held,omitzero"`
	// Version is that of the head. Sequence is that of the last
	// renewal that the store has confirmed.
	Version  Version `json:"version,omitzero"`
	Sequence uint64  `json:"sequence,omitzero"`
	// Idle says that the node has the lease, and has changed next to nothing in the store of late.
	Idle bool `json:"idle,omitzero"`
	// Full says that the last renewal has failed, because the store is full.
	Full bool `json:"full,omitzero"`
	// Freezes come from the disk record. Some may have ended.
	Freezes Freezes `json:"freezes,omitempty"`
	// Copy is the reason why the node is fenced; empty if it is not.
	Copy string `json:"copy,omitempty"`
	// CopyIn is the Claim.ID of the timeline for which the node's own disk is too old. It is 0
	// if the node is fenced for another reason.
	CopyIn uint64 `json:"copy_in,omitzero"`
	// Rival is the holder of the lease of a fenced node, as long as that may still be running.
	Rival string `json:"rival,omitempty"`
	// Timeline is the highest timeline that the disk or the store knows.
	Timeline int `json:"timeline,omitzero"`
	// Noted is the last span of confirmed points that the store has in this lease.
	Noted Span `json:"noted,omitzero"`
	// Written and Behind are the results of backup.Writer.Written. The Holder leaves them to its caller.
	Written []int64 `json:"written,omitempty"`
	Behind  int64   `json:"behind,omitzero"`
}

// Errors of a Holder.
var (
	// ErrFenced means that the node's disk is a copy, and the archive has gone on without it.
	ErrFenced = errors.New("this node neither writes nor deletes in the archive")
	// ErrNotHeld means that the node has no lease at present.
	ErrNotHeld = errors.New("this node has no lease for the archive")
)

// Holder takes and keeps the lease of one node. One goroutine calls Acquire, Keep and Release in
// this order. The other methods are safe for concurrent use.
type Holder struct {
	Config
	process string
	wake    chan struct{} // tells Keep that due has changed

	// renewing serialises the I/O of renewals, and guards the fields up to mu.
	renewing             sync.Mutex
	disk                 diskRecord
	claim                Claim
	renewals, heartbeats store.Series
	last                 Lease     // the last write that was attempted
	taken                bool      // this process has won the token
	hasHead              bool      // the store had this process's head at the last look
	seen                 Lease     // of another process, at the last look
	seenAt               time.Time // when it was first seen
	copiedPeer           *int32    // a node of the cluster that was a copy when it last answered

	mu       sync.Mutex // guards the fields below
	state    State
	progress Progress
	checked  time.Time     // the start of the last check that has succeeded
	written  time.Time     // the start of the last renewal or heartbeat that has succeeded
	answered time.Time     // its end
	pause    time.Duration // that it has announced
	changes  [2]time.Time  // of the store, the latest first
	due      time.Time     // of the next renewal or heartbeat
	// changed says that something has happened since the last renewal, so a heartbeat is not enough.
	changed bool
}

// New reads the disk record. It makes no request.
func New(c Config) (*Holder, error) {
	disk, err := readDiskRecord(c.FS, c.Record)
	if err == nil && c.Joining && !disk.Joining && len(disk.Versions) == 0 {
		disk.Joining = true
		err = disk.write(c.FS, c.Record)
	}
	c.Used = c.Used || len(disk.Versions) > 0
	process := fmt.Sprintf("%016x", rand.Uint64())
	return &Holder{
		Config: c, process: process, wake: make(chan struct{}, 1), disk: disk, progress: disk.Progress,
		state:      State{Copy: disk.Copy, Timeline: disk.Timeline, Freezes: disk.Freezes},
		renewals:   store.Series{Store: c.Store.Plain, Base: seriesName(c.Node, renewalKind, process)},
		heartbeats: store.Series{Store: c.Store.Plain, Base: seriesName(c.Node, heartbeatKind, process)},
	}, err
}

// State returns the present state.
func (h *Holder) State() State {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.state
	s.Idle = s.Held && h.quietFor() > busyTime
	return s
}

// quietFor returns the time since the node was busy. A lone change does not count, because an idle
// backup writes a round every few minutes. The caller holds mu.
func (h *Holder) quietFor() time.Duration { return time.Since(h.changes[1]) }

func (h *Holder) change(f func(*State)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f(&h.state)
}

// Progress returns the end of the node's backup. It outlasts restarts.
func (h *Holder) Progress() Progress {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.progress
}

// Publish changes the progress. The next renewal stores it. With now set, that begins within
// a second.
func (h *Holder) Publish(now bool, change func(*Progress)) {
	h.mu.Lock()
	change(&h.progress)
	h.mu.Unlock()
	if now {
		h.renewWithin(0)
	}
}

// Recheck makes the next write of the lease a renewal, which mends lost objects, and not a heartbeat.
func (h *Holder) Recheck() { h.renewWithin(heartbeatInterval) }

func (h *Holder) renewWithin(d time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.changed = true
	if at := time.Now().Add(d); at.Before(h.due) {
		h.due = at
		select {
		case h.wake <- struct{}{}:
		default:
		}
	}
}

// Keep renews the lease, and passes the outcome of each attempt to report. It returns when ctx ends
// or the lease is lost. It goes on while the store fails.
func (h *Holder) Keep(ctx context.Context, report func(error)) {
	timer := time.NewTimer(renewInterval)
	defer timer.Stop()
	for h.State().Held && ctx.Err() == nil {
		h.mu.Lock()
		wait := max(time.Until(h.due), shortPause-time.Since(h.answered))
		h.mu.Unlock()
		if wait <= 0 {
			if err := h.whileHeld(ctx, h.keepAlive); h.State().Held {
				report(err)
			}
			continue
		}
		timer.Reset(wait)
		select {
		case <-timer.C:
		case <-h.wake:
		case <-ctx.Done():
		}
	}
}

// Release marks the lease as that of a node that has stopped, so that its next start need not wait.
func (h *Holder) Release(ctx context.Context) error {
	defer h.change(func(s *State) { s.Held = false })
	return h.whileHeld(ctx, h.release)
}
