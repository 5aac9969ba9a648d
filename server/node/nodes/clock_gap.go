package nodes

import (
	"context"
	"log/slog"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"balsa/internal/timers"
	"balsa/log/vfs"
	"balsa/server/platform"
)

// No other node disputes the clock of a single node, or clocks that are all wrong alike. A node cannot tell
// a clock that has leapt ahead from a long downtime. So after either it keeps old data for a while, in which
// NTP or an operator can set the clock.

const (
	// clockFile has a recent time at which the node ran. It may be missing.
	clockFile = "last-run"
	// longestGap is how far the clock may advance unseen.
	longestGap = 24 * time.Hour
	// gapPause is how long a node must run after a longer gap. A restart begins it anew.
	gapPause = time.Hour
	// gapTick is how often the node looks at its clock, and saveAfter how far clockFile may lag.
	gapTick, saveAfter = time.Minute, time.Hour
)

// ClockGap notices that the system clock is far ahead of the last time at which the node ran.
type ClockGap struct {
	fs     vfs.FS
	path   string
	now    func() time.Time
	logger *slog.Logger

	seen atomic.Int64 // the last time that is believed, in seconds since 1970

	// Only Run uses these.
	saved  time.Time
	paused time.Duration
}

// NewClockGap reads the time of the last run from a data directory. now is the system clock.
func NewClockGap(fs vfs.FS, dir string, now func() time.Time, logger *slog.Logger) *ClockGap {
	g := &ClockGap{fs: fs, path: filepath.Join(dir, clockFile), now: now, logger: logger}
	g.seen.Store(now().Unix())
	stored, _ := fs.ReadFile(g.path) // a file that cannot be read proves no gap
	if saved, err := time.Parse(time.RFC3339, strings.TrimSpace(string(stored))); err == nil {
		g.saved = saved
		g.seen.Store(saved.Unix())
	}
	return g
}

// Believes reports whether data may be deleted by wall, which is a fresh reading of the system clock. It is
// safe for concurrent use.
func (g *ClockGap) Believes(wall time.Time) bool {
	return wall.Sub(time.Unix(g.seen.Load(), 0)) <= longestGap
}

// Run follows the clock until ctx ends.
func (g *ClockGap) Run(ctx context.Context) {
	g.tick()
	timers.Every(ctx, gapTick, g.tick)
}

func (g *ClockGap) tick() {
	wall := g.now().Round(0)
	if !g.Believes(wall) && g.paused < gapPause {
		if g.paused == 0 {
			g.logger.Warn("the clock is over a day past this node's last run, so retention by age waits for an hour: "+
				"if the clock is wrong, set it", "now", wall.UTC(), "last run", time.Unix(g.seen.Load(), 0).UTC())
		}
		g.paused += gapTick
		return
	}
	if g.seen.Store(wall.Unix()); g.paused > 0 {
		g.paused = 0
		g.logger.Info("retention by age goes on")
	}
	if wall.Sub(g.saved).Abs() < saveAfter {
		return
	}
	// After a failure the next tick tries again. The disk's monitor reports the cause.
	if platform.ReplaceFile(g.fs, g.path, []byte(wall.UTC().Format(time.RFC3339)+"\n")) == nil {
		g.saved = wall
	}
}
