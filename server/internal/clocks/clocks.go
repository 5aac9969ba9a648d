// Package clocks compares this node's system clock with those of the metadata's voters. A node deletes
// or ends nothing by age unless Watch.Agreed allows it.
//
// The verdict is computed at each call, from readings that age by the monotonic clock. So it follows
// at once when the system clock is set, and it is never stored. A single node has only its own clock,
// and trusts it. All methods are safe for concurrent use.
package clocks

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/peer"
)

const (
	// tolerance is how far two clocks may differ and still agree. A record can expire that much early.
	tolerance = time.Minute
	// A reading is renewed after renewAfter, and counts until maxAge.
	renewAfter, maxAge = 10 * time.Second, time.Minute
	// The readings are checked every checkInterval, or every startInterval while too few voters answer.
	checkInterval, startInterval = time.Second, 100 * time.Millisecond
)

const clockService peer.Service[peer.Empty, wallTime] = peer.Clock

// wallTime is the time of a system clock, in ms since 1970.
type wallTime int64

// Fields implements peer.Message.
func (w *wallTime) Fields(f *peer.Fields) {
	f.Version(1)
	peer.Int(f, w)
}

// Config configures a Watch. All fields are required.
type Config struct {
	Peers  *peer.Peers
	Voters func() []raft.NodeID // of the metadata
	Now    func() time.Time     // the system clock
	Logger *slog.Logger
}

// Watch knows the clocks of the voters.
type Watch struct {
	config   Config
	readings atomic.Pointer[readings] // only Run replaces them
}

// New returns a Watch that answers the other nodes. Start Run as well.
func New(c Config) *Watch {
	peer.Handle(c.Peers, clockService, func(context.Context, raft.NodeID, peer.Empty) (wallTime, error) {
		return wallTime(c.Now().UnixMilli()), nil
	})
	return &Watch{config: c}
}

// Agreed reports whether most clocks agree with now, which is a fresh reading of the system clock. It is
// false until a majority of the voters has answered.
func (w *Watch) Agreed(now time.Time) bool { return w.judge(now).agreed }

// Corrected returns now, or the time of the other clocks if they outvote this one. It is for dates that
// are stored, and that other nodes compare with their clocks later.
func (w *Watch) Corrected(now time.Time) time.Time {
	if v := w.judge(now); v.outvoted {
		return now.Round(0).Add(-v.ahead)
	}
	return now
}

// Ahead returns how far this node's clock is ahead of the clocks that dispute it; behind if it is negative.
// It is 0 if the clock is agreed, or if too few voters have answered.
func (w *Watch) Ahead() time.Duration { return w.judge(w.config.Now()).ahead }

func (w *Watch) judge(now time.Time) verdict {
	if r := w.readings.Load(); r != nil {
		return r.judge(now, time.Now())
	}
	return verdict{}
}

// Run reads the clocks of the voters until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	disputed := false
	for {
		w.ask(ctx)
		v, pause := w.judge(w.config.Now()), checkInterval
		switch {
		case !v.agreed && v.ahead == 0:
			pause = startInterval
		case !v.agreed && !disputed:
			disputed = true
			w.config.Logger.Error("the other nodes disagree with this node's clock, so it deletes nothing by age",
				"ahead", v.ahead.Round(time.Second), "remedy", "set the clocks with NTP")
		case v.agreed && disputed:
			disputed = false
			w.config.Logger.Info("the other nodes agree with this node's clock again")
		}
		if !timers.Sleep(ctx, pause) {
			return
		}
	}
}

// ask renews the readings that are old or that disagree.
func (w *Watch) ask(ctx context.Context) {
	next := readings{self: w.config.Peers.Node(), voters: w.config.Voters(), of: map[raft.NodeID]reading{}}
	if last := w.readings.Load(); last != nil {
		maps.Copy(next.of, last.of)
	}
	publish := func() {
		published := next
		published.of = maps.Clone(next.of)
		w.readings.Store(&published)
	}
	publish()
	due := slices.DeleteFunc(slices.Clone(next.voters), func(node raft.NodeID) bool {
		r := next.of[node]
		return r.isSettled(w.config.Now(), time.Now())
	})
	// Each answer counts at once, because a silent voter takes the whole timeout.
	peer.CallEach(ctx, w.config.Peers, due, clockService, peer.Empty{}, func(node raft.NodeID, t wallTime, err error) {
		switch r := next.of[node]; {
		case err == nil:
			next.of[node] = reading{wall: time.UnixMilli(int64(t)), at: time.Now()}
		case errors.Is(err, peer.ErrNoService):
			next.of[node] = r.afterRefusal(time.Now())
		default:
			r.refusedSince = time.Time{}
			next.of[node] = r
		}
		publish()
	})
}
