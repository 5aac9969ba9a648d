package operator

import (
	"cmp"
	"slices"
)

// spread moves replicas from brokers with many to brokers with few, first within each topic, then
// over all topics. It stops when no two brokers differ by more than one, or when no replica can
// move: a broker has one replica of a partition at most, and racks must not become more crowded.
//
// It ends, because a move within a topic reduces the sum of squares of that topic's counts, and a
// later move reduces that of the totals without increasing that of the topic.
func (p *planner) spread() {
	for _, t := range p.topics {
		for p.moveOne(t.partitions, t.replicas, func(*plannedPartition, int32, int32) bool { return true }) {
		}
	}
	for p.moveOne(p.placed, p.total.replicas, func(at *plannedPartition, from, to int32) bool {
		return at.topic.replicas[from] > at.topic.replicas[to]
	}) {
	}
}

// brokerPair is two brokers; from has more than to.
type brokerPair struct{ from, to int32 }

// unequal returns the pairs of open brokers that differ by two or more, the most unequal first.
func (p *planner) unequal(have map[int32]int) []brokerPair {
	var pairs []brokerPair
	for _, from := range p.open {
		for _, to := range p.open {
			if have[from.ID]-have[to.ID] >= 2 {
				pairs = append(pairs, brokerPair{from.ID, to.ID})
			}
		}
	}
	slices.SortStableFunc(pairs, func(a, b brokerPair) int {
		return cmp.Compare(have[b.from]-have[b.to], have[a.from]-have[a.to])
	})
	return pairs
}

// moveOne moves one replica between the most unequal brokers that allow it. It returns false if no
// replica can move. It prefers followers, since moving a leader's replica moves the leadership too.
func (p *planner) moveOne(
	among []*plannedPartition, have map[int32]int, may func(at *plannedPartition, from, to int32) bool,
) bool {
	for _, pair := range p.unequal(have) {
		var best *plannedPartition
		for _, at := range among {
			i := slices.Index(at.Replicas, pair.from)
			if i < 0 || slices.Contains(at.Replicas, pair.to) || !may(at, pair.from, pair.to) ||
				p.inRack(at, pair.to, pair.from) > p.inRack(at, pair.from, pair.from) {
				continue
			}
			best = at
			if i > 0 {
				break
			}
		}
		if best != nil {
			p.replace(best, pair.from, pair.to)
			return true
		}
	}
	return false
}

// spreadLeaders changes the order of replicas, which moves no data. It evens out how many
// partitions each broker leads, first within each topic, then over all topics. Brokers then differ
// by one at most, as far as their replicas allow.
func (p *planner) spreadLeaders() {
	for _, t := range p.topics {
		for p.passOne(t.partitions, t.leaders, func(*plannedPartition, int32) bool { return true }) {
		}
	}
	for p.passOne(p.placed, p.total.leaders, func(at *plannedPartition, to int32) bool {
		return at.topic.leaders[at.Replicas[0]] > at.topic.leaders[to]
	}) {
	}
}

// handover makes a replica of a partition its preferred leader.
type handover struct {
	at *plannedPartition
	to int32
}

// passOne passes one leadership from a broker to one that leads at least two fewer, if need be
// through other brokers. It returns false if there is no such way.
func (p *planner) passOne(
	among []*plannedPartition, leads map[int32]int, may func(at *plannedPartition, to int32) bool,
) bool {
	ledBy := map[int32][]*plannedPartition{}
	for _, at := range among {
		if len(at.Replicas) > 0 {
			ledBy[at.Replicas[0]] = append(ledBy[at.Replicas[0]], at)
		}
	}
	heavy := slices.Clone(p.open)
	slices.SortStableFunc(heavy, func(a, b PlanBroker) int { return cmp.Compare(leads[b.ID], leads[a.ID]) })
	for _, from := range heavy {
		if path := p.lighter(from.ID, ledBy, leads, may); path != nil {
			for _, h := range path {
				p.prefer(h.at, h.to)
			}
			return true
		}
	}
	return false
}

// lighter searches, breadth first, for the shortest chain of handovers from a broker to an open one
// that leads at least two fewer. It returns the last handover first.
func (p *planner) lighter(
	from int32, ledBy map[int32][]*plannedPartition, leads map[int32]int, may func(at *plannedPartition, to int32) bool,
) []handover {
	came := map[int32]handover{from: {}}
	for queue := []int32{from}; len(queue) > 0; queue = queue[1:] {
		for _, at := range ledBy[queue[0]] {
			for _, to := range at.Replicas[1:] {
				if _, seen := came[to]; seen || !p.isOpen(to) || !may(at, to) {
					continue
				}
				came[to] = handover{at, to}
				if leads[to]+2 <= leads[from] {
					var path []handover
					for h := came[to]; h.at != nil; h = came[h.at.Replicas[0]] {
						path = append(path, h)
					}
					return path
				}
				queue = append(queue, to)
			}
		}
	}
	return nil
}

func (p *planner) isOpen(id int32) bool {
	_, ok := slices.BinarySearchFunc(p.open, id, func(b PlanBroker, id int32) int { return cmp.Compare(b.ID, id) })
	return ok
}

// prefer makes broker `to` the preferred leader.
func (p *planner) prefer(at *plannedPartition, to int32) {
	from, i := at.Replicas[0], slices.Index(at.Replicas, to)
	at.Replicas[0], at.Replicas[i] = to, from
	for _, c := range []brokerCounts{p.total, at.topic.brokerCounts} {
		c.leaders[from]--
		c.leaders[to]++
	}
}
