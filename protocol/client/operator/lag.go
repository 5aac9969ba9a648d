package operator

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
)

// Progress is how far a group is in a partition.
type Progress struct {
	Partition

	// Committed is the offset before which all records are done; negative: there is no commit. For
	// a share group it is the share-partition start offset.
	Committed  int64
	Start, End int64   // of the partition; negative: unknown
	Lag        int64   // negative: unknown
	Member     *Member // nil: nobody reads the partition, or all members share it

	delayed, inFlight int64 // parts of a share group's Lag
}

// Lag adds up the lags that are known.
func (g *Group) Lag() (sum int64) {
	for i := range g.Progress {
		sum += max(0, g.Progress[i].Lag)
	}
	return sum
}

// ExactLag is Lag, or queueing.UnknownLag if the group has no partition or one with an unknown lag.
func (g *Group) ExactLag() int64 {
	if len(g.Progress) == 0 || slices.ContainsFunc(g.Progress, func(p Progress) bool { return p.Lag < 0 }) {
		return queueing.UnknownLag
	}
	return g.Lag()
}

// Measure adds members and progress to listed groups. topics is a result of Topics, or a part of
// it: the lag in other topics stays unknown. A group that cannot be read gets an Err.
func (c *Cluster) Measure(ctx context.Context, groups []Group, topics []Topic) error {
	all, active := make([]*Group, len(groups)), map[GroupType][]*Group{}
	for i := range groups {
		g := &groups[i]
		if all[i] = g; g.State != EmptyGroup {
			active[g.Type] = append(active[g.Type], g)
		}
	}
	for kind, groups := range active {
		c.describe(ctx, kind, groups)
	}
	return c.addProgress(ctx, all, topics)
}

// commit is the position of a group in a partition, as its coordinator tells it.
type commit struct {
	offset int64 // negative: none
	lag    int64 // negative: the broker does not tell it
	failed bool

	delayed, inFlight int64
}

// commits has the commits of one group.
type commits map[Partition]commit

// addProgress sets the Progress of described groups.
func (c *Cluster) addProgress(ctx context.Context, groups []*Group, topics []Topic) error {
	var sharing, committing []*Group
	for _, g := range groups {
		switch {
		case g.Err != nil:
		case g.Type == ShareGroup:
			sharing = append(sharing, g)
		default:
			committing = append(committing, g)
		}
	}
	// The commits are read before the end offsets, so that no commit is beyond its end.
	found := c.fetchCommits(ctx, committing, topics)
	maps.Copy(found, c.fetchShareStarts(ctx, sharing))
	read := map[string]bool{}
	for _, g := range groups {
		if g.Err == nil {
			g.listPartitions(found[g.Name], topics)
		}
		for i := range g.Progress {
			read[g.Progress[i].Topic] = true
		}
	}
	extents, err := c.Extents(ctx, Uncommitted, slices.DeleteFunc(slices.Clone(topics), func(t Topic) bool { return !read[t.Name] })...)
	for _, g := range groups {
		for i := range g.Progress {
			g.Progress[i].measure(found[g.Name], extents)
		}
	}
	return err
}

// listPartitions gives the group a Progress for each partition in which it can have a lag. Those
// are all partitions of the topics that it reads or has read. For a share group the broker names
// them, because it may skip the old records of other partitions.
func (g *Group) listPartitions(committed commits, topics []Topic) {
	readers := map[Partition]*Member{}
	for p := range committed {
		readers[p] = nil
	}
	if g.Type != ShareGroup {
		g.addReaders(readers, topics)
	}
	g.Progress = nil
	for _, p := range slices.SortedFunc(maps.Keys(readers), Partition.compare) {
		g.Progress = append(g.Progress, Progress{Partition: p, Member: readers[p]})
	}
}

// addReaders adds the partitions of the members, and then all other partitions of the same topics.
func (g *Group) addReaders(readers map[Partition]*Member, topics []Topic) {
	read := map[string]bool{}
	for i := range g.Members {
		m := &g.Members[i]
		for _, p := range m.Reads {
			readers[p] = m
		}
		for _, topic := range m.subscribes {
			read[topic] = true
		}
	}
	for p := range readers {
		read[p.Topic] = true
	}
	for topic := range read {
		for _, p := range find(topics, topic).All() {
			if _, ok := readers[p]; !ok {
				readers[p] = nil
			}
		}
	}
}

func (p *Progress) measure(committed commits, extents Extents) {
	at, ok := committed[p.Partition]
	if !ok {
		at = commit{offset: -1, lag: queueing.UnknownLag}
	}
	p.Committed, p.Start, p.End, p.Lag = at.offset, queueing.UnknownLag, queueing.UnknownLag, at.lag
	p.delayed, p.inFlight = at.delayed, at.inFlight
	extent, known := extents[p.Partition]
	if known {
		p.Start, p.End = extent.Start, extent.End
	}
	switch {
	case at.failed:
		p.Lag = queueing.UnknownLag
	case !known:
	case at.lag >= 0: // a share group can be done with records after its start offset, too
		p.Lag = min(at.lag, p.End-p.Start)
	default:
		p.Lag = queueing.Lag(p.Committed, p.Start, p.End)
	}
}

// fetchCommits returns the commits of groups by their names. It sets the Err of the other groups.
func (c *Cluster) fetchCommits(ctx context.Context, groups []*Group, topics []Topic) map[string]commits {
	found, codes := map[string]commits{}, map[string]int16{}
	if len(groups) == 0 {
		return found
	}
	req := kmsg.NewPtrOffsetFetchRequest()
	for _, g := range groups {
		asked := kmsg.NewOffsetFetchRequestGroup() // without topics it asks for all
		asked.Group = g.Name
		req.Groups = append(req.Groups, asked)
	}
	names := make(map[[16]byte]string, len(topics))
	for _, t := range topics {
		names[t.ID] = t.Name
	}
	resp, err := req.RequestWith(ctx, c.Client)
	for _, g := range orEmpty(resp).Groups {
		found[g.Group], codes[g.Group] = commits{}, g.ErrorCode
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				if name := cmp.Or(t.Topic, names[t.TopicID]); name != "" {
					at := commit{offset: p.Offset, lag: queueing.UnknownLag, failed: p.ErrorCode != 0}
					found[g.Group][Partition{name, p.Partition}] = at
				}
			}
		}
	}
	noteErrors(groups, codes, err, "fetch the offsets of group")
	return found
}

// fetchShareStarts is fetchCommits for share groups.
func (c *Cluster) fetchShareStarts(ctx context.Context, groups []*Group) map[string]commits {
	found, codes := map[string]commits{}, map[string]int16{}
	if len(groups) == 0 {
		return found
	}
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, g := range groups {
		req.Groups = append(req.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: g.Name})
	}
	resp, err := req.RequestWith(ctx, c.Client)
	for _, g := range orEmpty(resp).Groups {
		found[g.GroupID], codes[g.GroupID] = commits{}, g.ErrorCode
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				delayed, _ := protocol.CountTag(&p.UnknownTags, tagged.Delayed)
				inFlight, _ := protocol.CountTag(&p.UnknownTags, tagged.InFlight)
				at := commit{p.StartOffset, p.Lag, p.ErrorCode != 0, max(0, delayed), inFlight}
				found[g.GroupID][Partition{t.Topic, p.Partition}] = at
			}
		}
	}
	noteErrors(groups, codes, err, "describe the offsets of share group")
	return found
}

// noteErrors sets the Err of each group that has an error code, or no answer. failed is the error
// of the request.
func noteErrors(groups []*Group, codes map[string]int16, failed error, action string) {
	for _, g := range groups {
		err := cmp.Or(failed, errNoAnswer)
		if code, answered := codes[g.Name]; answered {
			err = kerr.ErrorForCode(code)
		}
		if err != nil {
			g.Err = fmt.Errorf("%s %s: %w", action, g.Name, err)
		}
	}
}
