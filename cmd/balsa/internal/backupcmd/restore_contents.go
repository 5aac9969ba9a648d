package backupcmd

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"balsa/server/archive/backup"
	"balsa/server/metadata"
	"balsa/server/partition"
)

// topicContents is a topic in the backup at one point.
type topicContents struct {
	plan *backup.Plan // replayed, with its losses
	// records counts the offsets in the logs. written also counts deleted offsets.
	records, written int64
	expired          backup.ExpiredError // by reading.limits
	groups           []string            // the share groups that have a state, sorted
	states           int                 // of all groups in all partitions
	groupDeleted     bool                // since the snapshots
}

// reading says how much of a topic readTopic reads.
type reading struct {
	everything bool           // false: only the rounds, which suffices to count the records
	limits     *backup.Limits // of the restored topic; may be nil
	progress   *atomic.Int64  // counts the bytes
}

// readTopic replays a topic as the nodes would, and keeps no records.
func readTopic(
	ctx context.Context, reader *backup.Reader, id metadata.TopicID, point int64, how reading,
) (*topicContents, error) {
	plan, err := reader.Plan(ctx, point, func(t *metadata.Topic) bool { return t.ID == id })
	if err == nil && how.everything {
		err = plan.CheckSegments(ctx, plan.Groups)
	}
	if err != nil {
		return nil, err
	}
	outlines := map[*backup.Group]*partition.Outline{}
	for _, g := range plan.Groups {
		if g.Snapshot == nil {
			continue
		}
		if outlines[g], err = partition.NewOutline(g.State, g.Snapshot.Index, 0); err != nil {
			return nil, err
		}
	}
	var expiry *backup.Expiry
	if how.limits != nil {
		limits := func(*metadata.Topic) backup.Limits { return *how.limits }
		if expiry, err = backup.NewExpiry(plan, limits, time.Now()); err != nil {
			return nil, err
		}
	}
	err = plan.Replay(ctx, func(g *backup.Group) backup.Target {
		return expiry.Watch(g, backup.Target{Sink: outlines[g], Snapshot: how.everything, Segments: how.everything})
	}, how.progress)
	if err != nil {
		return nil, err
	}
	c, groups := &topicContents{plan: plan, expired: expiry.Found()}, map[string]bool{}
	for g, o := range outlines {
		start, end := o.Start(), g.End().Next
		if how.everything {
			start = max(start, o.First()) // the log begins behind a loss
		}
		c.records, c.written = c.records+int64(max(end-start, 0)), c.written+int64(end)
		names, deleted := o.Groups()
		c.states, c.groupDeleted = c.states+len(names), c.groupDeleted || deleted
		for _, name := range names {
			groups[name] = true
		}
	}
	c.groups = slices.Sorted(maps.Keys(groups))
	return c, nil
}

// without returns the partitions of which the backup has nothing.
func (c *topicContents) without() []*backup.Group {
	return slices.DeleteFunc(slices.Clone(c.plan.Groups), func(g *backup.Group) bool { return g.Snapshot != nil })
}
