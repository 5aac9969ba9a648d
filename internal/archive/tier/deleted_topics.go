package tier

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"balsa/internal/archive/catalog"
	"balsa/internal/archive/store"
)

// deletedPrefix begins the name of the marker in the folder of a deleted topic.
const deletedPrefix = "deleted-"

// MarkTopics writes a marker into the folder of each topic that is gone, unless it has one. The
// caller needs evidence for that: the record of the deletion, or an operator's promotion. found says
// that one of them has a folder.
func MarkTopics(ctx context.Context, s store.Store, timeline int, gone func([16]byte) bool) (found bool, err error) {
	folders, err := s.List(ctx, catalog.Root)
	for i := 0; i < len(folders) && err == nil; i++ {
		topic, ok := catalog.ParseTopicFolder(folders[i])
		if !ok || !gone(topic) {
			continue
		}
		found = true
		var names []string
		names, err = s.List(ctx, catalog.TopicFolder(topic))
		// Some stores list a folder for a while after its last object has gone.
		if _, marked := deletedAt(names, timeline); err == nil && !marked && len(names) > 0 {
			err = putMarker(ctx, s, catalog.TopicFolder(topic)+"/"+deletedPrefix, timeline)
		}
	}
	return found, err
}

// deletedAt returns the time of the latest marker of a timeline among the names in a topic's folder.
func deletedAt(names []string, timeline int) (at int64, marked bool) {
	for _, name := range names {
		text, found := strings.CutPrefix(name, deletedPrefix)
		if m, ok := parseMarker(text); found && ok && m.timeline == timeline {
			at, marked = max(at, m.time), true
		}
	}
	return at, marked
}

// SweepTopics deletes the segments of the topics whose marker is older than the grace time. It
// returns when the next are due; zero if none wait. One node of the cluster calls it now and then.
func (t *Tier) SweepTopics(ctx context.Context, exists func(topic [16]byte) bool) (next time.Time, err error) {
	folders, err := t.Store.List(ctx, catalog.Root)
	if err != nil {
		return next, err
	}
	known := t.graceEnds
	t.graceEnds = map[string]time.Time{}
	grace := sync.OnceValues(func() (time.Duration, error) { return t.grace(ctx) })
	for _, name := range folders {
		topic, ok := catalog.ParseTopicFolder(name)
		if !ok || exists(topic) {
			continue
		}
		due := known[name]
		if !time.Now().Before(due) {
			if due, err = t.sweepTopic(ctx, catalog.TopicFolder(topic), grace); err != nil {
				return next, fmt.Errorf("delete the segments of a deleted topic: %w", err)
			}
		}
		if t.graceEnds[name] = due; next.IsZero() || !due.IsZero() && due.Before(next) {
			next = due
		}
	}
	return next, nil
}

// sweepTopic returns when the folder is due, if it has a marker and waits for its grace time.
func (t *Tier) sweepTopic(ctx context.Context, folder string, grace func() (time.Duration, error)) (time.Time, error) {
	names, err := t.Store.List(ctx, folder)
	since, marked := deletedAt(names, t.Timeline)
	if err != nil || !marked || t.isFrozen(since) {
		return time.Time{}, err
	}
	wait, err := grace()
	if due := t.deletable(since, wait); err != nil || !t.hasCome(due) {
		return due, err
	}
	t.Logger.Info("deleting the segments of a deleted topic in the archive", "folder", folder)
	return time.Time{}, store.DeleteFolder(ctx, t.Store, folder) // by the order of names, the marker goes last
}
