package metadata

import (
	"cmp"
	"slices"
)

// chooseLeaders chooses the preferred leader of each partition and moves it to the front of the
// partition's set of brokers. Leaderships are spread as evenly as the sets allow. First each
// partition gets the broker with the fewest leaderships. That may leave a broker with two more than
// another one, so passLeadership then evens them out.
func (p *placer) chooseLeaders(sets [][]int) {
	totals := make([]int, len(p.brokers)) // of all topics; only to break ties
	for i := range p.brokers {
		totals[i] = p.brokers[i].total.leaders
	}
	for _, set := range sets {
		leader := slices.MinFunc(set, func(i, j int) int {
			a, b := &p.brokers[i], &p.brokers[j]
			return cmp.Or(compareAlive(a, b), cmp.Compare(a.leaders, b.leaders), cmp.Compare(totals[i], totals[j]))
		})
		p.brokers[leader].leaders++
		totals[leader]++
		toFront(set, leader)
	}
	for p.passLeadership(sets) {
	}
}

func compareAlive(a, b *candidate) int {
	switch {
	case a.alive == b.alive:
		return 0
	case a.alive:
		return -1
	}
	return 1
}

func toFront(set []int, leader int) {
	at := slices.Index(set, leader)
	set[0], set[at] = set[at], set[0]
}

// passLeadership takes one leadership from a broker and gives it to one that has at least two
// fewer. If they share no set, leaderships move along a chain of brokers in between. It returns
// false if there is no such pair. Each call that returns true makes the sum of squares smaller, so
// a loop over it ends.
func (p *placer) passLeadership(sets [][]int) bool {
	ledBy := make([][]int, len(p.brokers)) // the sets that each broker leads
	for i, set := range sets {
		ledBy[set[0]] = append(ledBy[set[0]], i)
	}
	byLoad := make([]int, len(p.brokers))
	for i := range byLoad {
		byLoad[i] = i
	}
	slices.SortStableFunc(byLoad, func(i, j int) int { return cmp.Compare(p.brokers[j].leaders, p.brokers[i].leaders) })
	for _, from := range byLoad {
		if path := p.pathToLighter(from, sets, ledBy); path != nil {
			p.brokers[from].leaders--
			for _, step := range path {
				toFront(sets[step.set], step.to)
			}
			p.brokers[path[0].to].leaders++
			return true
		}
	}
	return false
}

// step moves the leadership of a partition, given by its set, to another broker of the set.
type step struct{ set, to int }

// pathToLighter finds the shortest chain that takes one leadership from a broker to one with at
// least two fewer, by breadth-first search. The last step comes first.
func (p *placer) pathToLighter(from int, sets [][]int, ledBy [][]int) []step {
	reachedBy := make([]step, len(p.brokers)) // the step by which the search reached a broker
	seen := make([]bool, len(p.brokers))
	seen[from] = true
	queue := []int{from}
	for len(queue) > 0 {
		at := queue[0]
		queue = queue[1:]
		for _, set := range ledBy[at] {
			for _, to := range sets[set][1:] {
				if seen[to] || !p.brokers[to].alive {
					continue
				}
				seen[to], reachedBy[to] = true, step{set, to}
				if p.brokers[to].leaders+2 <= p.brokers[from].leaders {
					return pathTo(reachedBy, sets, to, from)
				}
				queue = append(queue, to)
			}
		}
	}
	return nil
}

func pathTo(reachedBy []step, sets [][]int, to, from int) []step {
	var path []step
	for to != from {
		path = append(path, reachedBy[to])
		to = sets[reachedBy[to].set][0]
	}
	return path
}
