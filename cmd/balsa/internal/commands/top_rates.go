package commands

import (
	"cmp"
	"context"
	"slices"
	"time"

	"balsa/internal/human"
	"balsa/protocol/client/operator"
)

// positions are the offsets of a cluster at one moment.
type positions struct {
	at      time.Time
	ends    map[operator.Partition]int64
	groups  map[string]map[operator.Partition]groupPosition
	missing []string // names the parts that could not be read
	names   operator.QueueNames
}

// groupPosition is how far a group is in a partition.
type groupPosition struct {
	next int64 // offset; all records before it are done
	lag  int64
}

// topicRate is the traffic of a topic.
type topicRate struct {
	Topic   string  `json:"topic"`
	Written float64 `json:"written_per_second"` // records

	AMQPQueue string `json:"amqp_queue,omitempty"` // see QueueNames.Other
}

// groupRate is the progress of a group in a topic.
type groupRate struct {
	Group      string  `json:"group"`
	Topic      string  `json:"topic"`
	Done       float64 `json:"done_per_second"` // records
	Lag        int64   `json:"lag"`
	EmptyIn    float64 `json:"empty_in_seconds"`  // if the lag goes on shrinking like this; -1: it does not shrink
	Slowest    int32   `json:"slowest_partition"` // the one with the largest lag; -1 without a lag
	SlowestLag int64   `json:"slowest_partition_lag"`
}

// readPositions leaves out the partitions and groups of nodes that do not answer, and says so.
func readPositions(ctx context.Context, cluster *operator.Cluster) (*positions, error) {
	topics, err := cluster.Topics(ctx)
	if err != nil {
		return nil, err
	}
	topics = slices.DeleteFunc(topics, func(t operator.Topic) bool { return t.Internal || slices.Contains(operator.InternalTopics(), t.Name) })
	extents, err := cluster.Extents(ctx, operator.Uncommitted, topics...)
	if err != nil {
		return nil, err
	}
	p := &positions{at: time.Now(), ends: map[operator.Partition]int64{}, groups: map[string]map[operator.Partition]groupPosition{}}
	for partition, extent := range extents {
		p.ends[partition] = extent.End
	}
	unread := -len(extents)
	names := make([]string, len(topics))
	for i := range topics {
		unread += len(topics[i].Partitions)
		names[i] = topics[i].Name
	}
	p.names = cluster.QueueNames(ctx, names...)
	if unread > 0 {
		p.missing = append(p.missing, human.Plural(int64(unread), "partition")+" without an answer")
	}
	groups, unlisted := cluster.Groups(ctx)
	if unlisted != nil {
		p.missing = append(p.missing, "the groups of a node that does not answer")
	}
	if err := cluster.Measure(ctx, groups, topics); err != nil {
		return nil, err
	}
	for _, g := range groups {
		p.groups[g.Name] = positionsOf(&g)
	}
	return p, nil
}

// positionsOf leaves out the partitions with an unknown lag. It also leaves out the partitions in
// which a share group has no start offset, because Apache Kafka then usually skips their records.
func positionsOf(g *operator.Group) map[operator.Partition]groupPosition {
	known := map[operator.Partition]groupPosition{}
	for _, at := range g.Progress {
		if at.Lag >= 0 && (at.Committed >= 0 || g.Type != operator.ShareGroup) {
			known[at.Partition] = groupPosition{max(at.Committed, at.Start), at.Lag}
		}
	}
	return known
}

// topicRates returns the traffic since earlier, the busiest topic first.
func (p *positions) topicRates(earlier *positions) []topicRate {
	written := map[string]int64{}
	for key, end := range p.ends {
		before, known := earlier.ends[key]
		if !known {
			before = end
		}
		written[key.Topic] += max(0, end-before) // a topic may have been deleted and made again
	}
	rates := make([]topicRate, 0, len(written))
	for topic, n := range written {
		rates = append(rates, topicRate{topic, p.perSecond(n, earlier), p.names.Other(topic)})
	}
	slices.SortFunc(rates, func(a, b topicRate) int {
		return cmp.Or(cmp.Compare(b.Written, a.Written), cmp.Compare(a.Topic, b.Topic))
	})
	return rates
}

// groupRates returns the progress since earlier, the largest lag first.
func (p *positions) groupRates(earlier *positions) []groupRate {
	rates := []groupRate{}
	for group, partitions := range p.groups {
		topics := map[string]*groupRate{}
		done, caughtUp := map[string]int64{}, map[string]int64{}
		for key, at := range partitions {
			r := topics[key.Topic]
			if r == nil {
				r = &groupRate{Group: group, Topic: key.Topic, Slowest: -1}
				topics[key.Topic] = r
			}
			if before, known := earlier.groups[group][key]; known {
				done[key.Topic] += max(0, at.next-before.next)
				caughtUp[key.Topic] += before.lag - at.lag
			}
			r.Lag += at.lag
			if at.lag > r.SlowestLag || at.lag == r.SlowestLag && at.lag > 0 && key.Number < r.Slowest {
				r.Slowest, r.SlowestLag = key.Number, at.lag
			}
		}
		for topic, r := range topics {
			r.Done, r.EmptyIn = p.perSecond(done[topic], earlier), -1
			if shrinks := p.perSecond(caughtUp[topic], earlier); shrinks > 0 {
				r.EmptyIn = float64(r.Lag) / shrinks
			}
			rates = append(rates, *r)
		}
	}
	slices.SortFunc(rates, func(a, b groupRate) int {
		return cmp.Or(cmp.Compare(b.Lag, a.Lag), cmp.Compare(b.Done, a.Done), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic))
	})
	return rates
}

func (p *positions) perSecond(n int64, earlier *positions) float64 {
	if passed := p.at.Sub(earlier.at).Seconds(); passed > 0 {
		return float64(n) / passed
	}
	return 0
}
