package operator

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/human"
	"balsa/protocol/queue"
)

// TargetKind says how a Target names its offset.
type TargetKind int

// The kinds of targets.
const (
	ToEarliest TargetKind = iota
	ToLatest
	ToOffset // Target.Value
	ToTime   // the first record at or after Target.At
	ShiftBy  // Target.Value records forward, or back if it is negative
)

// Target is the position to which a reset moves a group.
type Target struct {
	Kind  TargetKind
	Value int64
	At    time.Time
}

// offset returns the new offset in a partition. atTime is the offset for ToTime; negative: there is
// no such record. An offset outside the partition moves to its nearest end.
func (t Target) offset(committed int64, e Extent, atTime int64) int64 {
	to := e.Start
	switch {
	case t.Kind == ToLatest, t.Kind == ToTime && atTime < 0:
		to = e.End
	case t.Kind == ToOffset:
		to = t.Value
	case t.Kind == ToTime:
		to = atTime
	case t.Kind == ShiftBy:
		to = max(committed, e.Start) + min(t.Value, e.End) // the sum must not overflow
	}
	return max(e.Start, min(to, e.End))
}

// Reset is the planned change of a group in one partition.
type Reset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed int64  `json:"committed"` // -1: none
	New       int64  `json:"new"`
	End       int64  `json:"end"`
	Lag       int64  `json:"lag"` // after the reset
}

// Partitions returns the partitions in which the group can have a lag. A reset moves all of them
// unless the operator chooses others.
func (g *Group) Partitions() []Partition {
	all := make([]Partition, len(g.Progress))
	for i := range g.Progress {
		all[i] = g.Progress[i].Partition
	}
	return all
}

// PlanReset returns the new offsets of a group, sorted by partition, and changes nothing. The group
// need not exist yet. Errors: *queue.LeaderError, *NoTopicError, *ArchiveError.
func (c *Cluster) PlanReset(ctx context.Context, g *Group, partitions []Partition, to Target) ([]Reset, error) {
	partitions = slices.Compact(slices.SortedFunc(slices.Values(partitions), Partition.compare))
	var names []string
	for _, p := range partitions {
		names = append(names, p.Topic)
	}
	if names = slices.Compact(names); len(names) == 0 {
		return nil, nil
	}
	topics, err := c.Topics(ctx, names...)
	if err != nil {
		return nil, err
	}
	extents, err := c.Extents(ctx, Uncommitted, topics...)
	if err != nil {
		return nil, err
	}
	var times map[Partition]int64
	if to.Kind == ToTime {
		if times, err = c.OffsetsAtByName(ctx, to.At, names, func(p Partition) bool {
			_, chosen := slices.BinarySearchFunc(partitions, p, Partition.compare)
			return chosen
		}); err != nil {
			return nil, err
		}
	}
	var plan []Reset
	for _, p := range partitions {
		extent, known := extents[p]
		atTime, timed := times[p]
		if !known || to.Kind == ToTime && !timed {
			return nil, &queue.LeaderError{Topic: p.Topic, Partition: p.Number}
		}
		committed := g.committed(p)
		offset := to.offset(committed, extent, atTime)
		plan = append(plan, Reset{p.Topic, p.Number, committed, offset, extent.End, extent.End - offset})
	}
	return plan, nil
}

// OffsetsAtByName is OffsetsAt with fresh metadata, because Extents may have waited for new leaders.
// It asks only for the chosen partitions, because the others may wait for the archive.
func (c *Cluster) OffsetsAtByName(ctx context.Context, at time.Time, names []string, chosen func(Partition) bool) (map[Partition]int64, error) {
	topics, err := c.Topics(ctx, names...)
	if err != nil {
		return nil, err
	}
	for i := range topics {
		t := &topics[i]
		t.Partitions = slices.DeleteFunc(t.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return !chosen(Partition{t.Name, p.Partition}) })
	}
	return c.OffsetsAt(ctx, Uncommitted, at, topics...)
}

func (g *Group) committed(p Partition) int64 {
	if i, ok := slices.BinarySearchFunc(g.Progress, p, func(at Progress, p Partition) int { return at.compare(p) }); ok {
		return g.Progress[i].Committed
	}
	return -1
}

// MembersError means that a group cannot be reset, because it has members.
type MembersError struct {
	Group   string
	Members int
}

func (e *MembersError) Error() string {
	return fmt.Sprintf("group %s has %s, which would overwrite the reset", e.Group, human.Plural(int64(e.Members), "member"))
}

// CanReset returns a *MembersError if the group has members.
func (g *Group) CanReset() error {
	if len(g.Members) > 0 {
		return &MembersError{g.Name, len(g.Members)}
	}
	return nil
}

// Reset commits the offsets of a plan. Errors: *MembersError.
func (c *Cluster) Reset(ctx context.Context, g *Group, plan []Reset) error {
	if err := g.CanReset(); err != nil || len(plan) == 0 {
		return err
	}
	byTopic := map[string][]Reset{}
	for _, r := range plan {
		byTopic[r.Topic] = append(byTopic[r.Topic], r)
	}
	store := c.commitOffsets
	if g.Type == ShareGroup {
		store = c.alterShareStarts
	}
	if err := c.retry(ctx, g.Name, func() error { return store(ctx, g.Name, byTopic) }); err != nil {
		return fmt.Errorf("commit offsets of group %s: %w", g.Name, err)
	}
	return nil
}

func (c *Cluster) commitOffsets(ctx context.Context, group string, byTopic map[string][]Reset) error {
	topics, err := c.Topics(ctx) // later versions of the request name a topic by its id
	if err != nil {
		return err
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.Generation = group, -1
	for name, plan := range byTopic {
		t := kmsg.OffsetCommitRequestTopic{Topic: name, TopicID: find(topics, name).ID}
		for _, r := range plan {
			p := kmsg.NewOffsetCommitRequestTopicPartition()
			p.Partition, p.Offset = r.Partition, r.New
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, c.Client)
	for _, t := range orEmpty(resp).Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return err
}

func (c *Cluster) alterShareStarts(ctx context.Context, group string, byTopic map[string][]Reset) error {
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = group
	for name, plan := range byTopic {
		t := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: name}
		for _, r := range plan {
			t.Partitions = append(t.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: r.Partition, StartOffset: r.New})
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return err
	}
	err = kerr.ErrorForCode(resp.ErrorCode)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return err
}
