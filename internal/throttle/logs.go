package throttle

import (
	"maps"
	"sync"
	"time"
)

// This file decides when a problem that repeats gets another line in the log. The caller passes the
// time, and writes the line.

// LogLine limits the lines about one problem. The zero value is ready. It is not safe for
// concurrent use.
type LogLine struct {
	last    time.Time
	skipped int // since last
}

// Due counts an occurrence, and reports whether it gets a line. The first one does, and then one
// for each interval. skipped is the number of occurrences since the line before.
func (l *LogLine) Due(now time.Time, interval time.Duration) (skipped int, due bool) {
	if now.Sub(l.last) < interval {
		l.skipped++
		return 0, false
	}
	skipped, *l = l.skipped, LogLine{last: now}
	return skipped, true
}

// Lasts is Due for a problem that usually passes: its first interval has no line.
func (l *LogLine) Lasts(now time.Time, interval time.Duration) bool {
	begins := l.last.IsZero()
	_, due := l.Due(now, interval)
	return due && !begins
}

// MaxProblems is the number of problems that LogLines remembers. Further problems get no line until
// the interval of a known one has passed.
const MaxProblems = 256

// LogLines has a LogLine for each problem. The zero value is ready. It is safe for concurrent use.
type LogLines[K comparable] struct {
	mu    sync.Mutex
	lines map[K]*LogLine // guarded by mu
}

// Due is LogLine.Due for a problem. All calls must have the same interval.
func (l *LogLines[K]) Due(problem K, now time.Time, interval time.Duration) (skipped int, due bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if line := l.lines[problem]; line != nil {
		return line.Due(now, interval)
	}
	if len(l.lines) >= MaxProblems {
		maps.DeleteFunc(l.lines, func(_ K, line *LogLine) bool { return now.Sub(line.last) >= interval })
	}
	if len(l.lines) >= MaxProblems {
		return 0, false
	}
	if l.lines == nil {
		l.lines = map[K]*LogLine{}
	}
	l.lines[problem] = &LogLine{last: now}
	return 0, true
}

// Forget ends a problem. Its next occurrence gets a line at once.
func (l *LogLines[K]) Forget(problem K) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.lines, problem)
}
