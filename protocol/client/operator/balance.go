package operator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// This file plans which replicas should move to which brokers. It empties brokers that leave the
// cluster, and spreads replicas evenly over the others. It has no side effects, and the same input
// always gives the same plan.
//
// A plan moves as little data as possible. Among equally small plans it prefers the one that
// spreads first the partitions of each topic evenly, then those of all topics, over brokers and
// racks. At last it gives every broker its share of the leaders.

// PlanBroker is a broker that has replicas or may get some.
type PlanBroker struct {
	ID     int32
	Rack   string // racks count only if every open broker has one
	Closed bool   // gets no new replicas, and keeps its own unless it is leaving
	// Leaving means that the broker must lose all replicas. It gets no new ones either.
	Leaving bool
}

// Assignment lists the brokers with a replica of a partition, the preferred leader first.
type Assignment struct {
	Topic    string
	Number   int32
	Replicas []int32
}

// Move is a planned change of one partition's replicas.
type Move struct {
	Topic  string
	Number int32
	From   []int32 // the present replicas
	To     []int32 // the planned replicas, the preferred leader first
}

// Added returns the brokers to which the partition's data must be copied.
func (m *Move) Added() []int32 {
	return slices.DeleteFunc(slices.Clone(m.To), func(id int32) bool { return slices.Contains(m.From, id) })
}

// ApplyMoves changes partitions as the moves say.
func ApplyMoves(partitions []Assignment, moves []Move) {
	type key struct {
		topic  string
		number int32
	}
	to := make(map[key][]int32, len(moves))
	for _, m := range moves {
		to[key{m.Topic, m.Number}] = m.To
	}
	for i := range partitions {
		if replicas, moved := to[key{partitions[i].Topic, partitions[i].Number}]; moved {
			partitions[i].Replicas = replicas
		}
	}
}

// movesBetween returns the moves that lead from before to after. Both list the same partitions in
// the same order.
func movesBetween(before, after []Assignment) []Move {
	var moves []Move
	for i, p := range before {
		if !slices.Equal(p.Replicas, after[i].Replicas) {
			moves = append(moves, Move{Topic: p.Topic, Number: p.Number, From: p.Replicas, To: after[i].Replicas})
		}
	}
	return moves
}

// planDrain plans to empty the leaving brokers, and moves nothing else. It fails if a partition has
// more replicas than there are brokers left.
func planDrain(brokers []PlanBroker, partitions []Assignment) ([]Move, error) {
	p := newPlanner(brokers, partitions)
	if err := p.evacuate(); err != nil {
		return nil, err
	}
	return p.moves(), nil
}

// PlanBalance plans to empty the leaving brokers, and to spread replicas and leaders evenly over
// the open ones. It fails like planDrain.
func PlanBalance(brokers []PlanBroker, partitions []Assignment) ([]Move, error) {
	p := newPlanner(brokers, partitions)
	if err := p.evacuate(); err != nil {
		return nil, err
	}
	p.spread()
	p.spreadLeaders()
	return p.moves(), nil
}

type planner struct {
	open    []PlanBroker // brokers that may get replicas, sorted by id
	leaving map[int32]bool
	rack    map[int32]string // empty when racks do not count
	placed  []*plannedPartition
	topics  []*plannedTopic
	total   brokerCounts
}

// brokerCounts holds the numbers of replicas and leaders of each broker.
type brokerCounts struct{ replicas, leaders map[int32]int }

func newBrokerCounts() brokerCounts { return brokerCounts{map[int32]int{}, map[int32]int{}} }

type plannedPartition struct {
	Assignment
	before []int32
	topic  *plannedTopic
}

type plannedTopic struct {
	brokerCounts
	partitions []*plannedPartition
}

func newPlanner(brokers []PlanBroker, partitions []Assignment) *planner {
	p := &planner{leaving: map[int32]bool{}, rack: map[int32]string{}, total: newBrokerCounts()}
	racks := true
	for _, b := range brokers {
		p.leaving[b.ID] = b.Leaving
		if !b.Leaving && !b.Closed {
			p.open = append(p.open, b)
			racks = racks && b.Rack != ""
		}
		p.rack[b.ID] = b.Rack
	}
	if !racks {
		clear(p.rack)
	}
	slices.SortFunc(p.open, func(a, b PlanBroker) int { return cmp.Compare(a.ID, b.ID) })
	sorted := slices.SortedFunc(slices.Values(partitions), func(a, b Assignment) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Number, b.Number))
	})
	for _, part := range sorted {
		if n := len(p.topics); n == 0 || p.topics[n-1].partitions[0].Topic != part.Topic {
			p.topics = append(p.topics, &plannedTopic{brokerCounts: newBrokerCounts()})
		}
		t := p.topics[len(p.topics)-1]
		at := &plannedPartition{Assignment: part, before: part.Replicas, topic: t}
		at.Replicas = slices.Clone(part.Replicas)
		t.partitions, p.placed = append(t.partitions, at), append(p.placed, at)
		for _, id := range at.Replicas {
			t.replicas[id]++
			p.total.replicas[id]++
		}
		if len(at.Replicas) > 0 {
			t.leaders[at.Replicas[0]]++
			p.total.leaders[at.Replicas[0]]++
		}
	}
	return p
}

// replace moves a replica from broker from to broker to.
func (p *planner) replace(at *plannedPartition, from, to int32) {
	i := slices.Index(at.Replicas, from)
	at.Replicas[i] = to
	for _, c := range []brokerCounts{p.total, at.topic.brokerCounts} {
		c.replicas[from]--
		c.replicas[to]++
		if i == 0 {
			c.leaders[from]--
			c.leaders[to]++
		}
	}
}

// inRack counts the replicas of a partition in the rack of broker id. It leaves out the one on
// broker except.
func (p *planner) inRack(at *plannedPartition, id, except int32) int {
	n, rack := 0, p.rack[id]
	for _, other := range at.Replicas {
		if rack != "" && other != except && p.rack[other] == rack {
			n++
		}
	}
	return n
}

// evacuate moves all replicas off the leaving brokers.
func (p *planner) evacuate() error {
	for _, at := range p.placed {
		for _, from := range slices.Clone(at.Replicas) {
			if !p.leaving[from] {
				continue
			}
			to, ok := p.refuge(at, from)
			if !ok {
				return fmt.Errorf("partition %d of %s has %d replicas, and no open broker is left that has none of them",
					at.Number, at.Topic, len(at.Replicas))
			}
			p.replace(at, from, to)
		}
	}
	return nil
}

// refuge returns the best broker to take over a replica: in a rack with few replicas of the
// partition, and with few replicas itself.
func (p *planner) refuge(at *plannedPartition, from int32) (int32, bool) {
	var fit []int32
	for _, b := range p.open {
		if !slices.Contains(at.Replicas, b.ID) {
			fit = append(fit, b.ID)
		}
	}
	if len(fit) == 0 {
		return 0, false
	}
	return slices.MinFunc(fit, func(a, b int32) int {
		return cmp.Or(
			cmp.Compare(p.inRack(at, a, from), p.inRack(at, b, from)),
			cmp.Compare(at.topic.replicas[a], at.topic.replicas[b]),
			cmp.Compare(p.total.replicas[a], p.total.replicas[b]),
			cmp.Compare(a, b),
		)
	}), true
}

// moves returns the changed partitions, ordered by topic and number.
func (p *planner) moves() []Move {
	var moves []Move
	for _, at := range p.placed {
		if !slices.Equal(at.before, at.Replicas) {
			moves = append(moves, Move{Topic: at.Topic, Number: at.Number, From: at.before, To: at.Replicas})
		}
	}
	return moves
}

// PlanResize plans another number of replicas for all partitions of some topics. New replicas go to
// brokers with few replicas. Surplus ones are removed from leaving brokers first, then from brokers
// with many replicas, but never from the preferred leader. PlanResize fails if there are too few
// open brokers.
func PlanResize(brokers []PlanBroker, partitions []Assignment, topics []string, replicas int) ([]Move, error) {
	p := newPlanner(brokers, partitions)
	for _, at := range p.placed {
		if !slices.Contains(topics, at.Topic) {
			continue
		}
		for len(at.Replicas) > replicas {
			p.shrink(at)
		}
		for len(at.Replicas) < replicas {
			to, ok := p.refuge(at, -1)
			if !ok {
				return nil, fmt.Errorf("%d replicas of partition %d of %s are asked for, and only %d brokers can have one",
					replicas, at.Number, at.Topic, len(at.Replicas))
			}
			at.Replicas = append(at.Replicas, to)
			at.topic.replicas[to]++
			p.total.replicas[to]++
		}
	}
	return p.moves(), nil
}

// shrink removes one replica: on a leaving broker, in a crowded rack, or on a broker with many.
func (p *planner) shrink(at *plannedPartition) {
	followers := at.Replicas[1:]
	worst := slices.MaxFunc(followers, func(a, b int32) int {
		return cmp.Or(
			compareBool(p.leaving[a], p.leaving[b]),
			cmp.Compare(p.inRack(at, a, a), p.inRack(at, b, b)),
			cmp.Compare(at.topic.replicas[a], at.topic.replicas[b]),
			cmp.Compare(p.total.replicas[a], p.total.replicas[b]),
			cmp.Compare(a, b),
		)
	})
	i := slices.Index(at.Replicas, worst)
	at.Replicas = slices.Delete(at.Replicas, i, i+1)
	at.topic.replicas[worst]--
	p.total.replicas[worst]--
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
