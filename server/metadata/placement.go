package metadata

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"balsa/raft"
)

// placer chooses the replicas of a topic's partitions. It gives each replica to the best broker.
// These criteria count, in this order:
//
//  1. The broker is alive.
//  2. Its rack has few replicas of the partition (KIP-36).
//  3. It has few replicas of the topic. So a topic is spread over all brokers, even if some of them
//     are new and empty.
//  4. It shares few partitions of the topic with the replicas chosen before. So after a failure all
//     other brokers take over alike.
//  5. It has few replicas of all topics.
//
// Among equal brokers it chooses at random. Then it chooses the preferred leaders, see
// chooseLeaders.
type placer struct {
	brokers []candidate
	loads   loads // of all topics; updated for the next topic of the same request
	random  *rand.Rand
	racks   bool
	shared  [][]int // how many partitions of the topic two brokers share, by position in brokers
}

type candidate struct {
	id     raft.NodeID
	rack   string
	alive  bool
	load         // of this topic
	total  *load // of all topics
	inRack int   // replicas of the current partition in this broker's rack
	chosen bool  // for the current partition
}

// load is the number of replicas, and of preferred leaderships, on a broker.
type load struct{ replicas, leaders int }

// loads holds the load of each broker.
type loads map[raft.NodeID]*load

func (l loads) of(id raft.NodeID) *load {
	if l[id] == nil {
		l[id] = &load{}
	}
	return l[id]
}

func (l loads) add(p Partition) {
	for _, id := range p.Replicas {
		l.of(id).replicas++
	}
	l.of(p.Replicas[0]).leaders++
}

// remove undoes add.
func (l loads) remove(p Partition) {
	for _, id := range p.Replicas {
		l.of(id).replicas--
	}
	l.of(p.Replicas[0]).leaders--
}

// countLoads returns the loads of all brokers in img, for the caller to change. It visits the
// topics that changed since the last call.
func (d *Decider) countLoads(img *Image) loads {
	if d.counted == nil {
		d.counted, d.loads = NewImage(), loads{}
	}
	for _, c := range ChangedTopics(d.counted, img) {
		if c.Before != nil {
			for _, p := range c.Before.Partitions {
				d.loads.remove(p)
			}
		}
		if c.After != nil {
			for _, p := range c.After.Partitions {
				d.loads.add(p)
			}
		}
	}
	d.counted = img
	own := make(loads, len(d.loads))
	for id, l := range d.loads {
		own[id] = &load{l.replicas, l.leaders}
	}
	return own
}

// newPlacer returns a placer for a topic with the given existing partitions. It leaves out brokers
// that are not alive, unless fewer than replicationFactor are.
func (d *Decider) newPlacer(img *Image, l loads, existing []Partition, replicationFactor int) *placer {
	p := &placer{loads: l, random: d.Rand, racks: true}
	alive := 0
	for _, id := range d.openBrokers(img) {
		c := candidate{id: id, rack: img.Brokers[id].Rack, alive: d.Alive(id), total: l.of(id)}
		if c.alive {
			alive++
		}
		// As in Kafka, racks count only if every broker has one.
		p.racks = p.racks && c.rack != ""
		p.brokers = append(p.brokers, c)
	}
	if alive >= replicationFactor {
		p.brokers = slices.DeleteFunc(p.brokers, func(c candidate) bool { return !c.alive })
	}
	p.shared = make([][]int, len(p.brokers))
	for i := range p.shared {
		p.shared[i] = make([]int, len(p.brokers))
	}
	p.countExisting(existing)
	return p
}

func (p *placer) countExisting(existing []Partition) {
	position := make(map[raft.NodeID]int, len(p.brokers))
	for i, c := range p.brokers {
		position[c.id] = i
	}
	for _, partition := range existing {
		var set []int
		for _, id := range partition.Replicas {
			if at, ok := position[id]; ok {
				set = append(set, at)
			}
		}
		p.countReplicas(set)
		if at, ok := position[partition.Replicas[0]]; ok {
			p.brokers[at].leaders++
		}
	}
}

// countReplicas counts one more partition of the topic on the given brokers.
func (p *placer) countReplicas(set []int) {
	for _, i := range set {
		p.brokers[i].replicas++
		for _, j := range set {
			p.shared[i][j]++
		}
	}
}

// placeAll returns the next n partitions, each with its preferred leader first. There must be at
// least replicationFactor brokers.
func (p *placer) placeAll(n, replicationFactor int) []Partition {
	sets := make([][]int, n) // the brokers of each partition, by position
	for i := range sets {
		sets[i] = p.nextSet(replicationFactor)
	}
	p.chooseLeaders(sets)
	partitions := make([]Partition, n)
	for i, set := range sets {
		for _, at := range set {
			partitions[i].Replicas = append(partitions[i].Replicas, p.brokers[at].id)
		}
		p.loads.add(partitions[i])
	}
	return partitions
}

// nextSet chooses the brokers of the next partition. It returns their positions.
func (p *placer) nextSet(replicationFactor int) []int {
	for i := range p.brokers {
		p.brokers[i].inRack, p.brokers[i].chosen = 0, false
	}
	set := make([]int, 0, replicationFactor)
	for range replicationFactor {
		next := p.next(set)
		p.brokers[next].chosen = true
		for i := range p.brokers {
			if p.racks && p.brokers[i].rack == p.brokers[next].rack {
				p.brokers[i].inRack++
			}
		}
		set = append(set, next)
	}
	p.countReplicas(set)
	return set
}

// next returns the broker that is the best addition to a set, or a random one of several equal
// ones.
func (p *placer) next(set []int) int {
	best, equals := -1, 0
	for i := range p.brokers {
		if p.brokers[i].chosen {
			continue
		}
		order := -1
		if best >= 0 {
			order = p.compare(i, best, set)
		}
		if order == 0 {
			equals++
			if p.random.IntN(equals) == 0 {
				best = i
			}
		}
		if order < 0 {
			best, equals = i, 1
		}
	}
	return best
}

// compare is negative if broker i is a better addition to the set than broker j.
func (p *placer) compare(i, j int, set []int) int {
	a, b := &p.brokers[i], &p.brokers[j]
	sharedA, sharedB := 0, 0
	for _, k := range set {
		sharedA += p.shared[i][k]
		sharedB += p.shared[j][k]
	}
	return cmp.Or(
		compareAlive(a, b),
		cmp.Compare(a.inRack, b.inRack),
		cmp.Compare(a.replicas, b.replicas),
		cmp.Compare(sharedA, sharedB),
		cmp.Compare(a.total.replicas, b.total.replicas),
	)
}
