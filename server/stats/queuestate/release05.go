package queuestate

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"balsa/protocol/rules/queueing"
	"balsa/server/coordinator"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

// A leader of release 0.5 knows neither rates nor use. It tells its offsets, and the length of a group
// whose name the caller knows. The rates come from the caller's own replica, if it has one.

// Leaders05 reaches such leaders.
type Leaders05 struct {
	Shares  coordinator.ShareStates
	Extents func(context.Context) map[metadata.TopicPartition]coordinator.Extent
}

// Gaps05 says which numbers are missing because of such a leader.
type Gaps05 struct {
	Old        bool // Idle is not known
	OnlyLength bool // nor are the counts
}

func (g *Gaps05) addGaps(other Gaps05) {
	g.Old, g.OnlyLength = g.Old || other.Old, g.OnlyLength || other.OnlyLength
}

// IsOldRelease says whether a call has failed because the other node may run release 0.5. It may as
// well be starting, so the fallback must be right for both.
func IsOldRelease(image *metadata.Image, err error) bool {
	return errors.Is(err, peer.ErrNoService) && image.Feature(metadata.FeatureQueue) < queueing.SourcesLevel
}

func (s *Service) askOldLeader(ctx context.Context, questions []question) answers {
	all := make(answers, len(questions))
	var asking errgroup.Group
	asking.SetLimit(maxAtOnce)
	for i, q := range questions {
		a := &all[i]
		if a.known, a.Old = true, true; q.group == "" {
			s.addOwnCounts(a, q)
			continue
		}
		asking.Go(func() error {
			n := s.Leaders05.Shares.Describe(ctx, q.group, false, []metadata.TopicPartition{q.TopicPartition})[0]
			if a.known = n.Err == nil; a.known && n.Start >= 0 {
				ready := max(n.Lag-n.InFlight-n.Delayed, 0)
				a.groups = []group{{name: q.group, length: Length{ready, n.InFlight, n.Delayed, n.DeadLettering}}}
			}
			s.addOwnCounts(a, q)
			return nil
		})
	}
	_ = asking.Wait() // no function fails
	if !slices.ContainsFunc(all, func(a answer) bool { return a.known && len(a.groups) == 0 }) {
		return all // Extents asks every node for all its partitions
	}
	extents := s.Leaders05.Extents(ctx)
	for i, q := range questions {
		e, found := extents[q.TopicPartition]
		all[i].known, all[i].stored = all[i].known && found, int64(e.End-e.Start)
	}
	return all
}

func (s *Service) addOwnCounts(a *answer, q question) {
	p, err := s.Partitions.Get(q.Topic, q.Partition)
	if a.OnlyLength = err != nil || q.orOthers && len(a.groups) == 0; a.OnlyLength {
		return
	}
	a.published = publishedTo(p)
	for i := range a.groups {
		a.groups[i].counts = p.Delivery().Activity().Of(q.group, time.Now())
	}
}

// OldDepth has the numbers of a partition for the management API of release 0.5.
type OldDepth struct {
	metadata.TopicPartition

	Epoch      int32
	Start, End int64
	Groups     []OldGroup
}

// OldGroup is a group of an OldDepth.
type OldGroup struct {
	Name            string
	Ready, InFlight int64
}

// OldDepths describes the partitions of some topics that this node leads, with the groups that have the
// name of one of these topics.
func (s *Service) OldDepths(topics []string) (all []OldDepth) {
	wanted, deadline := map[string]bool{}, time.Now().Add(maxCounting/2)
	for _, name := range topics {
		wanted[name] = true
	}
	for _, p := range s.Partitions.Partitions() {
		term := p.Leadership()
		if !wanted[p.Topic] || !p.Leads() {
			continue
		}
		start, end, _ := p.Offsets()
		one := OldDepth{p.TopicPartition(), int32(term.Epoch), int64(start), int64(end), nil}
		for _, d := range p.Delivery().CountDepths("", true, deadline) {
			if wanted[d.Group] {
				one.Groups = append(one.Groups, OldGroup{d.Group, d.Waiting, d.InFlight})
			}
		}
		if p.Leadership() == term {
			all = append(all, one)
		}
	}
	return all
}
