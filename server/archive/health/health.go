// Package health collects the problems that a node has with its archive, for logs, metrics and
// `balsa doctor`.
package health

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"balsa/internal/throttle"
)

// Activity is a kind of work with the archive.
type Activity string

// The activities.
const (
	Open    Activity = "open"    // checking the settings, and that the archive is this cluster's
	Lease   Activity = "lease"   // holding the right to write
	Read    Activity = "read"    // reading for consumers
	Upload  Activity = "upload"  // uploading segments
	Check   Activity = "check"   // comparing the store with the lists of segments and with the backup
	Delete  Activity = "delete"  // deleting objects
	Backup  Activity = "backup"  // writing the continuous backup
	Restore Activity = "restore" // bringing a deleted topic back
)

// Activities returns all activities.
func Activities() []Activity {
	return []Activity{Open, Lease, Read, Upload, Check, Delete, Backup, Restore}
}

// Problem is an activity that fails.
type Problem struct {
	Activity Activity
	Subject  string // a partition, such as orders-3; empty: the whole node
	Cause    string
	Since    time.Time
	last     time.Time
}

const (
	// maxProblems bounds the problems of one activity. A store that is away fails for all
	// partitions.
	maxProblems = 16
	// memory is how long a problem stays after its last failure, if nothing succeeds. A consumer
	// may give up, and a partition may get another leader.
	memory = 5 * time.Minute
	// logInterval is the time between two log lines about one activity.
	logInterval = time.Minute
)

// Board holds the present problems. It is safe for concurrent use.
type Board struct {
	logger *slog.Logger
	lines  throttle.LogLines[Activity]

	mu       sync.Mutex // guards problems
	problems map[Activity]map[string]Problem
}

// NewBoard returns a board without problems.
func NewBoard(logger *slog.Logger) *Board {
	return &Board{logger: logger, problems: map[Activity]map[string]Problem{}}
}

// Report notes the outcome of an activity. Success ends the subject's problem. Work that was
// canceled changes nothing.
func (b *Board) Report(activity Activity, subject string, err error) {
	if errors.Is(err, context.Canceled) {
		return
	}
	now := time.Now()
	if b.note(Problem{Activity: activity, Subject: subject, Since: now, last: now}, err) {
		b.lines.Forget(activity)
		b.logger.Info("the archive works again", "activity", activity)
	}
	if err == nil {
		return
	}
	if skipped, due := b.lines.Due(activity, now, logInterval); due {
		b.logger.Warn("work with the archive failed", "activity", activity, "subject", subject, "err", err, "further failures", skipped)
	}
}

// note returns true if the last problem of the activity has ended.
func (b *Board) note(p Problem, err error) (ended bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	problems := b.problems[p.Activity]
	old, known := problems[p.Subject]
	if err == nil {
		delete(problems, p.Subject)
		return known && len(problems) == 0
	}
	if problems == nil {
		problems = map[string]Problem{}
		b.problems[p.Activity] = problems
	}
	if p.Cause = err.Error(); known {
		p.Since = old.Since
	}
	if forgetOld(problems, p.last); known || len(problems) < maxProblems {
		problems[p.Subject] = p
	}
	return false
}

// Forget ends the problems of some activities, whose work begins anew.
func (b *Board) Forget(activities ...Activity) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, activity := range activities {
		delete(b.problems, activity)
	}
}

func forgetOld(problems map[string]Problem, now time.Time) {
	maps.DeleteFunc(problems, func(_ string, p Problem) bool { return now.Sub(p.last) > memory })
}

// Problems returns the present problems, the oldest first.
func (b *Board) Problems() (all []Problem) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, problems := range b.problems {
		forgetOld(problems, time.Now())
		all = slices.AppendSeq(all, maps.Values(problems))
	}
	slices.SortFunc(all, func(a, b Problem) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Activity, b.Activity), cmp.Compare(a.Subject, b.Subject))
	})
	return all
}
