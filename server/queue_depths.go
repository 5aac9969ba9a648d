package server

import (
	"time"

	"balsa/internal/keylimit"
	"balsa/server/delivery"
	"balsa/server/metrics"
	"balsa/server/partition"
)

// maxCounting keeps a scrape within Prometheus's default timeout. After it, all unread records count
// as waiting.
const maxCounting = 3 * time.Second

// queueDepths adds up the share groups of the partitions that this node leads.
func (s *Server) queueDepths() metrics.Queues {
	sums, began := depthSums{at: map[[2]string]int{}}, time.Now()
	// A topic gets a number only where it has a leader. Otherwise 0 would stand for unknown.
	letters, sources := map[string]int64{}, s.resolver.DeadLetterSources(s.Image())
	for _, p := range s.manager.Partitions() {
		if !p.Leads() {
			continue
		}
		start, end, _ := p.Offsets()
		undone := int64(end - start)
		for _, d := range p.Delivery().Depths() {
			if d.Waiting > 0 && time.Since(began) < maxCounting {
				countUnread(p, &d)
			}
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
	for topic, m := range s.misplaced() {
		misplaced[topic] = m.Total()
	}
	return metrics.Queues{Depths: sums.depths, DeadLetters: letters, Misplaced: misplaced}
}

// countUnread corrects a depth for the records that the group has not read: they may be delayed,
// unwanted or duplicates. It uses the counts of `balsa queue stats`.
func countUnread(p *partition.Partition, d *delivery.Depth) {
	if n, err := p.Delivery().Progress(d.Group, 0); err == nil {
		d.Waiting, d.InFlight, d.Delayed = max(n.Lag-n.InFlight-n.Delayed, 0), n.InFlight, n.Delayed
		d.DeadLettering = n.DeadLettering
	}
}

// depthSums has a depth for each topic and group.
type depthSums struct {
	depths []metrics.Depth
	at     map[[2]string]int // the place of a topic and group in depths
}

// add adds the depth of a group in one partition.
func (s *depthSums) add(p *partition.Partition, d *delivery.Depth) {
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
	if r, err := p.Delivery().Report(d.Group, 0); err == nil {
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
	if t, ok := p.Delivery().DueSince(d.Group); ok && (sum.Oldest.IsZero() || t.Before(sum.Oldest)) {
		sum.Oldest = t
	}
}
