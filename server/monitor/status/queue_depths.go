package status

import (
	"time"

	"balsa/protocol/rules/keylimit"
	"balsa/server/monitor/metrics"
	"balsa/server/monitor/observe"
)

// maxCounting keeps a scrape within Prometheus's default timeout. After it, all unread records count
// as waiting.
const maxCounting = 3 * time.Second

// queueDepths adds up the share groups of the partitions that this node leads.
func (n *Node) queueDepths() metrics.Queues {
	sums, deadline := depthSums{at: map[[2]string]int{}}, time.Now().Add(maxCounting)
	// A topic gets a number only where it has a leader. Otherwise 0 would stand for unknown.
	letters, sources := map[string]int64{}, n.config.Resolver.DeadLetterSources(n.image())
	for p := range observe.Led(n.config.Replicas) {
		start, end, _ := p.Offsets()
		undone := int64(end - start)
		for _, d := range p.Depths(deadline) {
			sums.add(p, &d)
			if d.Group == p.Topic { // redrives read dead letters as this group
				undone = d.Waiting + d.InFlight + d.Delayed
			}
		}
		if len(sources[p.Topic]) > 0 {
			letters[p.Topic] += undone
		}
	}
	misplaced := map[string]int64{}
	for topic, m := range n.misplaced() {
		misplaced[topic] = m.Total()
	}
	return metrics.Queues{Depths: sums.depths, DeadLetters: letters, Misplaced: misplaced}
}

// depthSums has a depth for each topic and group.
type depthSums struct {
	depths []metrics.Depth
	at     map[[2]string]int // the place of a topic and group in depths
}

// add adds the depth of a group in one partition.
func (s *depthSums) add(p observe.Partition, d *observe.Depth) {
	key := [2]string{p.Topic, d.Group}
	i, known := s.at[key]
	if !known {
		i = len(s.depths)
		s.at[key] = i
		s.depths = append(s.depths, metrics.Depth{Topic: p.Topic, Group: d.Group})
	}
	sum := &s.depths[i]
	sum.Waiting += d.Waiting
	sum.InFlight += d.InFlight
	sum.Delayed += d.Delayed
	sum.DeadLettering += d.DeadLettering
	if r, err := p.Report(d.Group, 0); err == nil {
		sum.HeldByInFlight += r.Held[keylimit.ByInFlight]
		sum.HeldByRate += r.Held[keylimit.ByRate]
		sum.HeldByOrder += r.Held[keylimit.ByOrder]
		sum.Paused = sum.Paused || r.Paused
		if r.Full {
			sum.FullIndexes++
		}
	}
	if d.Waiting+d.InFlight+d.DeadLettering == 0 {
		return
	}
	if t, ok := p.DueSince(d.Group); ok && (sum.Oldest.IsZero() || t.Before(sum.Oldest)) {
		sum.Oldest = t
	}
}
