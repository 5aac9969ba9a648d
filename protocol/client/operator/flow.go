package operator

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"maps"
	"slices"
	"strings"

	"balsa/protocol"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
)

const (
	// FlowRows is the length of each list of a Flow.
	FlowRows = 8
	// maxFlowSubjects bounds the topics that a Flow reads, and the groups. The nodes keep the history
	// of as many.
	maxFlowSubjects = 12_000
)

// Flow sums up the messages of all topics, queues and groups that a client may describe. It leaves out
// internal topics and exclusive queues.
type Flow struct {
	Topics int // without queues and dead-letter topics
	Queues int // without dead-letter queues
	Groups int // without those of queues; -1: unknown

	// In counts the messages that were stored. Out counts those that groups have committed,
	// acknowledged or given up.
	In, Out RateSum

	Backlog  Sum
	Backlogs []Backlog // the rising ones first, then the largest; none that has caught up
	Behind   int       // the length of Backlogs before the cut at FlowRows

	Dead     Sum
	Letters  []Letters // the fullest first; none that is empty
	WithDead int       // the length of Letters before the cut at FlowRows
	// Unpaired says that no dead-letter topic names some queue. That queue has none, or it is hidden.
	Unpaired bool
}

// Sum adds up counts of which some may be unknown.
type Sum struct {
	Known   int64
	Partial bool // a part is unknown
}

func (s *Sum) add(n int64) { s.Known, s.Partial = s.Known+max(n, 0), s.Partial || n < 0 }

// Backlog is the work that waits for one group.
type Backlog struct {
	History

	Group *Group
	Queue string // the queue that the group works for; empty: none
}

// rising says whether the backlog grows, or nobody works on it.
func (b *Backlog) rising() bool { return b.Trend == Growing || b.Trend == Stalled }

// Letters is a dead-letter topic.
type Letters struct {
	Topic   string
	IsQueue bool
	Of      DeadLetters
	Count   int64
}

// flowKinds tells queues and dead-letter topics from other topics.
type flowKinds struct {
	queues  map[string]bool
	letters map[string]DeadLetters
}

// Flow measures the cluster. It sends a few requests, and one more for every 200 topics or groups.
// Parts that fail or outlast ctx stay unknown. The error means that the topics are unknown.
func (c *Cluster) Flow(ctx context.Context) (*Flow, error) {
	topics, err := c.Topics(ctx)
	if err != nil {
		return nil, err
	}
	exclusive := c.ExclusiveQueues(ctx)
	topics = slices.DeleteFunc(topics, func(t Topic) bool { return t.Internal || exclusive[t.Name] })
	f := &Flow{}
	kinds, told := c.flowKinds(ctx, topics)
	if !told {
		return nil, cmp.Or(ctx.Err(), errMismatch)
	}
	c.addTraffic(ctx, f, topics, kinds)

	groups, unlisted := c.Groups(ctx)
	groups = slices.DeleteFunc(groups, func(g Group) bool { return exclusive[g.Name] })
	whole := unlisted == nil && len(groups) <= maxFlowSubjects
	groups = groups[:min(len(groups), maxFlowSubjects)]
	_ = c.Measure(ctx, groups, topics) // after an error the lags are unknown
	c.addBacklogs(ctx, f, groups, kinds)
	c.addLetters(ctx, f, groups, topics, kinds, whole)
	if !whole {
		f.Groups, f.Backlog.Partial, f.Out.Partial = queueing.UnknownCount, true, true
	}
	return f, nil
}

// flowKinds returns false if the request has failed.
func (c *Cluster) flowKinds(ctx context.Context, topics []Topic) (flowKinds, bool) {
	names := make([]string, len(topics))
	for i := range topics {
		names[i] = topics[i].Name
	}
	kinds := flowKinds{map[string]bool{}, map[string]DeadLetters{}}
	described := c.taggedTopics(ctx, names)
	for _, t := range described {
		if isQueue, _ := protocol.CountTag(&t.UnknownTags, tagged.IsQueue); isQueue == 1 {
			kinds.queues[text(t.Topic)] = true
		}
		var sources queueing.Sources
		if json.Unmarshal(protocol.BytesTag(&t.UnknownTags, tagged.Sources), &sources) == nil {
			kinds.letters[text(t.Topic)] = DeadLetters(sources)
		}
	}
	return kinds, len(described) > 0 || len(topics) == 0
}

func (k flowKinds) holdsLetters(topic string) bool {
	_, holds := k.letters[topic]
	return holds
}

// queueOf returns the queue that a measured group works for, or "".
func (k flowKinds) queueOf(g *Group) string {
	if g.Type != ShareGroup {
		return ""
	}
	if k.queues[g.Name] {
		return g.Name
	}
	if i := slices.IndexFunc(g.Progress, func(p Progress) bool { return k.queues[p.Topic] }); i >= 0 {
		return g.Progress[i].Topic
	}
	return ""
}

// addTraffic counts the topics and their new messages.
func (c *Cluster) addTraffic(ctx context.Context, f *Flow, topics []Topic, kinds flowKinds) {
	var names []string
	for i := range topics {
		name := topics[i].Name
		switch names = append(names, name); {
		case kinds.holdsLetters(name):
		case kinds.queues[name]:
			f.Queues++
		default:
			f.Topics++
		}
	}
	f.In.Partial = len(names) > maxFlowSubjects
	for chunk := range slices.Chunk(names[:min(len(names), maxFlowSubjects)], queueing.MaxSubjects) {
		for _, h := range c.TopicHistory(ctx, chunk...) {
			f.In.add(h.In, h.Samples, func(s queueing.Sample) float64 { return s.In })
		}
	}
}

// addBacklogs sums up measured groups. It keeps the samples of only a few of them in memory.
func (c *Cluster) addBacklogs(ctx context.Context, f *Flow, groups []Group, kinds flowKinds) {
	unread := maps.Clone(kinds.queues)
	maps.DeleteFunc(unread, func(queue string, _ bool) bool { return kinds.holdsLetters(queue) })
	var working []Group
	for i := range groups {
		g := &groups[i]
		queue := kinds.queueOf(g)
		if delete(unread, queue); queue == "" {
			f.Groups++
		}
		if !kinds.holdsLetters(queue) && (len(g.Progress) > 0 || g.Err != nil) {
			working = append(working, *g)
		}
	}
	f.Backlog.Partial = len(unread) > 0 // their groups are hidden, or do not exist yet
	f.Out.Partial = f.Backlog.Partial
	for chunk := range slices.Chunk(working, queueing.MaxSubjects) {
		for i, h := range c.GroupHistory(ctx, chunk...) {
			g := &chunk[i]
			f.Out.add(h.Out, h.Samples, func(s queueing.Sample) float64 { return s.Out })
			if f.Backlog.add(h.Backlog); h.Backlog > 0 && h.Trend != CaughtUp {
				f.Backlogs, f.Behind = append(f.Backlogs, Backlog{h, g, kinds.queueOf(g)}), f.Behind+1
			}
		}
		slices.SortStableFunc(f.Backlogs, compareBacklogs)
		f.Backlogs = f.Backlogs[:min(len(f.Backlogs), FlowRows)]
	}
}

func compareBacklogs(a, b Backlog) int {
	switch {
	case a.rising() == b.rising():
		return cmp.Compare(b.Backlog, a.Backlog)
	case a.rising():
		return -1
	}
	return 1
}

// addLetters counts the dead letters. A dead-letter topic has no group before its first redrive, and
// then all its records count. whole says that groups lacks none.
func (c *Cluster) addLetters(
	ctx context.Context, f *Flow, groups []Group, topics []Topic, kinds flowKinds, whole bool,
) {
	counts, queues := map[string]int64{}, map[string]string{}
	for i := range groups {
		g := &groups[i]
		if g.Type == ShareGroup && g.Err != nil { // the brokers may have hidden its dead-letter topic
			f.Dead.Partial = true
		}
		if queues[g.Name] = kinds.queueOf(g); g.Type == ShareGroup && kinds.holdsLetters(g.Name) {
			if g.Err != nil || len(g.Progress) > 0 {
				counts[g.Name] = g.ExactLag()
			}
		}
	}
	unread := slices.DeleteFunc(slices.Clone(topics), func(t Topic) bool {
		_, counted := counts[t.Name]
		return counted || !kinds.holdsLetters(t.Name)
	})
	var extents Extents // without them the counts are unknown
	if whole && len(unread) > 0 {
		extents, _ = c.Extents(ctx, Uncommitted, unread...)
	}
	for i := range unread {
		counts[unread[i].Name] = extents.Records(&unread[i])
	}
	unpaired := maps.Clone(kinds.queues)
	for topic, of := range kinds.letters {
		of = of.byQueue(queues)
		for _, queue := range append(slices.Clip(of.Queues), topic) {
			delete(unpaired, queue)
		}
		if f.Dead.add(counts[topic]); counts[topic] > 0 {
			f.Letters = append(f.Letters, Letters{topic, kinds.queues[topic], of, counts[topic]})
		}
	}
	slices.SortFunc(f.Letters, func(a, b Letters) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), strings.Compare(a.Topic, b.Topic))
	})
	f.Unpaired, f.WithDead, f.Letters = len(unpaired) > 0, len(f.Letters), f.Letters[:min(len(f.Letters), FlowRows)]
}

// byQueue replaces each group that has a queue by that queue.
func (d *DeadLetters) byQueue(queues map[string]string) DeadLetters {
	found := DeadLetters{Queues: slices.Clone(d.Queues), More: d.More}
	for _, group := range d.Groups {
		if queue := queues[group]; queue != "" {
			found.Queues = append(found.Queues, queue)
		} else {
			found.Groups = append(found.Groups, group)
		}
	}
	found.Queues = slices.Compact(slices.Sorted(slices.Values(found.Queues)))
	return found
}
