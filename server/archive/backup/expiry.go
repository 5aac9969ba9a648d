package backup

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"balsa/internal/human"
	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/mirroring"
	"balsa/server/metadata"
	"balsa/server/partition"
)

// Restored records are as old as they were, so a topic's retention may delete them before anybody has
// read them. This file finds such topics while a plan is replayed.

// readingTime is how long restored records must stay at least.
const readingTime = time.Minute

// Limits are the configs by which a restored topic deletes records. A negative one is no limit.
type Limits struct{ RetentionMs, RetentionBytes, SegmentBytes int64 }

// noLimits are the Limits of a topic that keeps its records.
var noLimits = Limits{RetentionMs: -1, RetentionBytes: -1}

// LimitsOf returns the limits of a topic. own are the configs that are set on it.
func LimitsOf(c *metadata.TopicConfig, own map[string]string) Limits {
	if !c.CleanupDelete || mirroring.Follows(own) {
		return noLimits
	}
	return Limits{c.RetentionMs, c.RetentionBytes, c.SegmentBytes}
}

// KeepAll changes the configs of a topic, so that it keeps its records.
func KeepAll(configs map[string]string, had Limits) {
	if configs["retention.ms"] = "-1"; had.RetentionBytes >= 0 {
		configs["retention.bytes"] = "-1"
	}
}

// Expiry watches the replay of a plan for records that retention would delete at once.
type Expiry struct {
	plan    *Plan
	watched map[*Group]*watched
}

// watched is a Sink for one partition.
type watched struct {
	*partition.Outline
	Limits
	oldest int64 // records before this time expire, in ms since 1970

	archived, end log.Offset // the ends of the catalog and of the log
	bytes         int64      // between them
}

// NewExpiry returns the Expiry of a plan, for a restore at a time.
func NewExpiry(p *Plan, limits func(*metadata.Topic) Limits, now time.Time) (*Expiry, error) {
	e := &Expiry{p, map[*Group]*watched{}}
	for _, g := range p.Groups {
		if g.Snapshot == nil || g.Topic.Internal() {
			continue
		}
		w := &watched{Limits: limits(g.Topic), oldest: math.MinInt64, archived: g.Catalog.End()}
		if w.RetentionMs >= 0 {
			w.oldest = now.Add(readingTime).UnixMilli() - w.RetentionMs
		} else if w.RetentionBytes < 0 {
			continue
		}
		var err error
		if w.Outline, err = partition.NewOutline(g.State, g.Snapshot.Index, w.oldest); err != nil {
			return nil, fmt.Errorf("snapshot of %s: %w", g.Name(), err)
		}
		e.watched[g] = w
	}
	return e, nil
}

// Watch adds the Expiry to a group's target. The target's sink then gets the snapshot's entries too.
// A nil Expiry watches nothing.
func (e *Expiry) Watch(g *Group, t Target) Target {
	if e == nil || e.watched[g] == nil {
		return t
	}
	if t.Snapshot = true; t.Sink == nil {
		t.Sink = e.watched[g]
	} else {
		t.Sink = tee{t.Sink, e.watched[g]}
	}
	return t
}

// Append implements Sink.
func (w *watched) Append(batches []batch.Batch) error {
	for _, b := range batches {
		if h := b.Header(); h.Kind == batch.KindData && h.BaseOffset >= w.archived {
			w.bytes, w.end = w.bytes+int64(len(b)), h.NextOffset()
		}
	}
	return w.Outline.Append(batches)
}

// lost describes the records that the partition would lose, after the replay. records is 0 if it
// would lose them by size.
func (w *watched) lost(g *Group) (records int64, config string) {
	start := w.Start()
	if end := max(w.Expired(), g.Catalog.RetentionPoint(w.oldest, -1)); end > start {
		return int64(end - start), "retention of " + human.Words(time.Duration(w.RetentionMs)*time.Millisecond)
	}
	bytes := g.Catalog.Part(start, math.MaxInt64).Bytes
	if first := max(w.archived, w.First()); w.end > max(start, first) { // it estimates the deleted part
		bytes += int64(float64(w.bytes) * float64(w.end-max(start, first)) / float64(w.end-first))
	}
	if w.RetentionBytes >= 0 && bytes-w.SegmentBytes > w.RetentionBytes { // only whole segments are deleted
		return 0, "retention.bytes of " + human.Bytes(w.RetentionBytes)
	}
	return 0, ""
}

// Found returns, after the replay, the topics that would lose records. A nil Expiry finds none.
func (e *Expiry) Found() (found ExpiredError) {
	if e == nil {
		return nil
	}
	for _, g := range e.plan.Groups { // they are ordered by topic
		w := e.watched[g]
		if w == nil {
			continue
		}
		switch records, config := w.lost(g); {
		case config == "":
		case len(found) > 0 && found[len(found)-1].Topic == g.Topic.Name:
			found[len(found)-1].Records += records
		default:
			found = append(found, Expired{g.Topic.Name, records, config})
		}
	}
	return found
}

// Expired is a topic whose retention would delete restored records at once.
type Expired struct {
	Topic   string
	Records int64 // at least; 0: unknown
	Config  string
}

// ExpiredError refuses a restore of such topics.
type ExpiredError []Expired

func (e ExpiredError) Error() string {
	const named = 5
	var parts []string
	for _, t := range e[:min(len(e), named)] {
		records := "records"
		if t.Records > 0 {
			records = human.Plural(t.Records, "record")
		}
		parts = append(parts, fmt.Sprintf("%s of %s (%s)", records, t.Topic, t.Config))
	}
	if len(e) > named {
		parts = append(parts, "records of "+human.Plural(int64(len(e)-named), "more topic"))
	}
	return "nothing was restored, because retention would delete at once: " + strings.Join(parts, ", ")
}

// tee passes entries to two sinks.
type tee [2]Sink

func (t tee) Begin(first log.Index, base log.Offset, epoch log.Epoch) error {
	return errors.Join(t[0].Begin(first, base, epoch), t[1].Begin(first, base, epoch))
}

func (t tee) Append(batches []batch.Batch) error {
	return errors.Join(t[0].Append(batches), t[1].Append(batches))
}

func (t tee) Truncate(from log.Index) error {
	return errors.Join(t[0].Truncate(from), t[1].Truncate(from))
}
