package server

import (
	"balsa/internal/keylimit"
	"balsa/server/cluster"
	"balsa/server/delivery"
	"balsa/server/metrics"
	"balsa/server/partition"
)

// queueDepths adds up the share groups of the partitions that this node leads.
func (s *Server) queueDepths() metrics.Queues {
	sums := depthSums{at: map[[2]string]int{}}
	// A topic gets a number only where it has a leader. Otherwise 0 would stand for unknown.
	letters, hasLetters := map[string]int64{}, map[string]bool{}
	for _, configs := range s.Image().GroupConfigs {
		if topic := configs[cluster.ConfigDeadLetterTopic]; topic != "" {
			hasLetters[topic] = true
		}
	}
	for _, p := range s.manager.Partitions() {
		if !p.Leads() {
			continue
		}
		start, end, _ := p.Offsets()
		undone := int64(end - start)
		for _, d := range p.Delivery().Depths() {
			sums.add(p, &d)
			if d.Group == p.Topic { // redrives read dead letters as this group
				undone = d.Waiting + d.InFlight + d.Delayed
			}
		}
		if hasLetters[p.Topic] {
			letters[p.Topic] += undone
		}
	}
	misplaced := map[string]int64{}
	for topic, m := range s.misplaced() {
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
