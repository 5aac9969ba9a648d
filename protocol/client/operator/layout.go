package operator

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/tagged"
)

// Layout says which nodes have which replicas. Moves are planned from it. It has no exclusive queues.
type Layout struct {
	Brokers []PlanBroker // by id; a node that is down or cordoned is Closed
	Alive   map[int32]bool
	// Hindrance says why a node cannot take replicas or leaderships, as in "is down". It lacks the others.
	Hindrance map[int32]string
	// Partitions have the replicas that they will have when the current reassignments have ended.
	Partitions []Assignment
	InSync     map[Partition]int // size of the ISR

	// defaultReplicas has the default replication factor for each topic that follows it.
	defaultReplicas map[string]int
	sizes           map[Partition]int64
	moves           Moves
}

// Layout reads the layout from the brokers.
func (c *Cluster) Layout(ctx context.Context) (*Layout, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.UnknownTags.Set(tagged.DefaultReplicas, nil)
	metadata, err := kafkaerr.ConfirmedMetadata(ctx, c.Client, req)
	if err != nil {
		return nil, fmt.Errorf("read metadata: %w", err)
	}
	if err := dropExclusive(ctx, c.Client, metadata); err != nil {
		return nil, err
	}
	moves, err := c.Moves(ctx)
	if err != nil {
		return nil, err
	}
	nodes, err := listNodes(ctx, c.Client, metadata)
	if err != nil {
		return nil, err
	}
	dirs := c.allLogDirs(ctx, metadata, nil)
	l := &Layout{Alive: map[int32]bool{}, InSync: map[Partition]int{}, sizes: largestReplicas(dirs), moves: moves}
	l.Hindrance, l.defaultReplicas = map[int32]string{}, map[string]int{}
	for _, t := range metadata.Topics {
		if factor, follows := protocol.CountTag(&t.UnknownTags, tagged.DefaultReplicas); follows {
			l.defaultReplicas[*t.Topic] = int(factor)
		}
	}
	for _, n := range nodes {
		l.Alive[n.ID] = !n.Down()
		if why := hindrance(&n, dirs[n.ID]); why != "" {
			l.Hindrance[n.ID] = why
		}
		l.Brokers = append(l.Brokers, PlanBroker{ID: n.ID, Rack: n.Rack, Closed: n.Down() || cordoned(dirs[n.ID])})
	}
	slices.SortFunc(l.Brokers, func(a, b PlanBroker) int { return cmp.Compare(a.ID, b.ID) })
	for _, t := range topicsOf(metadata) {
		for _, p := range t.Partitions {
			name, replicas := Partition{t.Name, p.Partition}, p.Replicas
			if move, ok := moves[name]; ok {
				replicas = move.Target()
			}
			l.Partitions = append(l.Partitions, Assignment{Topic: t.Name, Number: p.Partition, Replicas: replicas})
			l.InSync[name] = len(p.ISR)
		}
	}
	return l, nil
}

// Sizes returns the bytes of the largest replica of each partition. It returns nil if some broker
// does not tell them.
func (c *Cluster) Sizes(ctx context.Context, partitions []Partition) map[Partition]int64 {
	metadata, err := onlyBrokers().RequestWith(ctx, c.Client)
	if err != nil {
		return nil
	}
	topics := []kmsg.DescribeLogDirsRequestTopic{}
	for _, p := range partitions {
		if len(topics) == 0 || topics[len(topics)-1].Topic != p.Topic {
			topics = append(topics, kmsg.DescribeLogDirsRequestTopic{Topic: p.Topic})
		}
		last := &topics[len(topics)-1]
		last.Partitions = append(last.Partitions, p.Number)
	}
	dirs := c.allLogDirs(ctx, metadata, topics)
	if len(dirs) < len(metadata.Brokers) {
		return nil
	}
	return largestReplicas(dirs)
}

// allLogDirs asks all brokers at once for their log directories. Brokers that tell none are
// missing.
func (c *Cluster) allLogDirs(
	ctx context.Context, metadata *kmsg.MetadataResponse, topics []kmsg.DescribeLogDirsRequestTopic,
) map[int32][]kmsg.DescribeLogDirsResponseDir {
	var wait sync.WaitGroup
	var mu sync.Mutex // guards all
	all := map[int32][]kmsg.DescribeLogDirsResponseDir{}
	for _, b := range metadata.Brokers {
		wait.Go(func() {
			if dirs := c.logDirs(ctx, b.NodeID, topics); len(dirs) > 0 {
				mu.Lock()
				defer mu.Unlock()
				all[b.NodeID] = dirs
			}
		})
	}
	wait.Wait()
	return all
}

func largestReplicas(byNode map[int32][]kmsg.DescribeLogDirsResponseDir) map[Partition]int64 {
	sizes := map[Partition]int64{}
	for _, dirs := range byNode {
		for _, dir := range dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					name := Partition{t.Topic, p.Partition}
					sizes[name] = max(sizes[name], p.Size)
				}
			}
		}
	}
	return sizes
}

// BytesToCopy returns how many bytes a move copies, as far as the brokers have told the sizes.
func (l *Layout) BytesToCopy(m *Move) int64 {
	return int64(len(m.Added())) * l.sizes[Partition{m.Topic, m.Number}]
}

// Broker returns a registered broker, or nil if there is none with this id.
func (l *Layout) Broker(id int32) *PlanBroker {
	for i := range l.Brokers {
		if l.Brokers[i].ID == id {
			return &l.Brokers[i]
		}
	}
	return nil
}

// Open counts the brokers that take new replicas.
func (l *Layout) Open() (n int) {
	for _, b := range l.Brokers {
		if !b.Closed && !b.Leaving {
			n++
		}
	}
	return n
}

// Held counts the replicas on a broker. During a reassignment, the new replicas count and the
// replicas to be removed do not.
func (l *Layout) Held(id int32) (n int) {
	for _, p := range l.Partitions {
		if slices.Contains(p.Replicas, id) {
			n++
		}
	}
	return n
}

// MovingOff returns the moves under way that take a replica off one of the nodes. Until such a move has
// ended, that replica may be the only one with the records.
func (l *Layout) MovingOff(nodes ...int32) (moves []Move) {
	for _, name := range l.moves.Partitions() {
		m := l.moves[name]
		if slices.ContainsFunc(m.Removing, func(id int32) bool { return slices.Contains(nodes, id) }) {
			moves = append(moves, Move{Topic: name.Topic, Number: name.Number, From: m.Former(), To: m.Target()})
		}
	}
	return moves
}

// Known fails if one of the nodes is not registered and has no replicas.
func (l *Layout) Known(nodes ...int32) error {
	for _, id := range nodes {
		if l.Broker(id) == nil && l.Held(id) == 0 && len(l.MovingOff(id)) == 0 {
			var names []string
			for _, b := range l.Brokers {
				names = append(names, fmt.Sprint(b.ID))
			}
			return fmt.Errorf("there is no node %d, only %s", id, strings.Join(names, ", "))
		}
	}
	return nil
}

// PlanDrain marks nodes as leaving, and returns the moves that empty them. These include the moves
// of an earlier drain that have not ended. It fails if the other nodes cannot take all replicas.
// A drain then consists of Cordon for each node, and Move.
func (l *Layout) PlanDrain(nodes ...int32) ([]Move, error) {
	for _, id := range nodes {
		if b := l.Broker(id); b != nil {
			b.Leaving = true
		} else {
			l.Brokers = append(l.Brokers, PlanBroker{ID: id, Leaving: true})
		}
	}
	moves, err := planDrain(l.Brokers, l.Partitions)
	if err != nil {
		return nil, err
	}
	planned := map[Partition]bool{}
	for _, m := range moves {
		planned[Partition{m.Topic, m.Number}] = true
	}
	for _, m := range l.MovingOff(nodes...) {
		if !planned[Partition{m.Topic, m.Number}] {
			moves = append(moves, m)
		}
	}
	return moves, nil
}

// internalReplicas is the number of replicas that internal topics get as soon as there are enough
// nodes. Without that, the internal topics of a cluster that began with one node would keep one
// replica for ever, and the groups would stop with that node.
const internalReplicas = 3

// PlanGrowth returns the moves after nodes have joined. They give enough replicas to the internal topics,
// and to those that follow the default replication factor. Then they spread all replicas evenly.
func (l *Layout) PlanGrowth() ([]Move, error) {
	partitions := slices.Clone(l.Partitions)
	growing := map[int][]string{} // by the number of replicas that they get
	for _, p := range partitions {
		wanted := l.defaultReplicas[p.Topic]
		if slices.Contains(InternalTopics(), p.Topic) {
			wanted = internalReplicas
		}
		wanted = min(wanted, l.Open())
		topics := growing[wanted]
		if len(p.Replicas) < wanted && (len(topics) == 0 || topics[len(topics)-1] != p.Topic) {
			growing[wanted] = append(topics, p.Topic)
		}
	}
	for _, replicas := range slices.Sorted(maps.Keys(growing)) {
		moves, err := PlanResize(l.Brokers, partitions, growing[replicas], replicas)
		if err != nil {
			return nil, err
		}
		ApplyMoves(partitions, moves)
	}
	moves, err := PlanBalance(l.Brokers, partitions)
	if err != nil {
		return nil, err
	}
	ApplyMoves(partitions, moves)
	return movesBetween(l.Partitions, partitions), nil
}
