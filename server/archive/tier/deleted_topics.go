package tier

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
)

// deletedPrefix begins the name of the marker in the folder of a deleted topic.
const deletedPrefix = "deleted-"

// MarkTopics writes a marker into the folder of each topic that is gone, unless it has one. The
// caller needs evidence for that, such as an operator's promotion.
func MarkTopics(ctx context.Context, s store.Store, timeline int, gone func([16]byte) bool) error {
	_, err := eachUnmarked(ctx, s, timeline, gone, func(topic [16]byte) error {
		return marker{time.Now().UnixMilli(), timeline}.put(ctx, s, markerPrefix(topic))
	})
	return err
}

// MarkDeleted is MarkTopics for the topics whose deletion this node has seen. since has the date of
// each, in ms since 1970. If the store refuses a marker that is older than the grace time, MarkDeleted
// deletes the topic's segments itself. found says that one of the topics has a folder. The error names
// a refused marker, so the caller must keep the evidence and try again.
func (t *Tier) MarkDeleted(ctx context.Context, since map[[16]byte]int64) (found bool, err error) {
	var refused error
	grace := sync.OnceValues(func() (time.Duration, error) { return t.grace(ctx) })
	gone := func(topic [16]byte) bool { return since[topic] != 0 }
	found, err = eachUnmarked(ctx, t.Store, t.Timeline, gone, func(topic [16]byte) error {
		failure := marker{since[topic], t.Timeline}.put(ctx, t.Store, markerPrefix(topic))
		if failure == nil {
			return nil
		}
		refused = failure
		_, err := t.deleteTopic(ctx, catalog.TopicFolder(topic), since[topic], grace)
		return err
	})
	return found, cmp.Or(err, refused)
}

func markerPrefix(topic [16]byte) string { return catalog.TopicFolder(topic) + "/" + deletedPrefix }

// eachUnmarked calls mark for each topic that is gone, and has objects but no marker. found says that
// a topic that is gone has a folder.
func eachUnmarked(
	ctx context.Context, s store.Store, timeline int, gone func([16]byte) bool, mark func([16]byte) error,
) (found bool, err error) {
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
			err = mark(topic)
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
	if err != nil || !marked {
		return time.Time{}, err
	}
	return t.deleteTopic(ctx, folder, since, grace)
}

// deleteTopic deletes a folder if the grace time from since on has passed. Otherwise it returns the
// end of that time; zero during a freeze.
func (t *Tier) deleteTopic(
	ctx context.Context, folder string, since int64, grace func() (time.Duration, error),
) (time.Time, error) {
	if t.isFrozen(since) {
		return time.Time{}, nil
	}
	wait, err := grace()
	if due := t.deletable(since, wait); err != nil || !t.hasCome(due) {
		return due, err
	}
	t.Logger.Info("deleting the segments of a deleted topic in the archive", "folder", folder)
	return time.Time{}, store.DeleteFolder(ctx, t.Store, folder) // by the order of names, the marker goes last
}
