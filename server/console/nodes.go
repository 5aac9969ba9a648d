package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/balance"
)

// node is a broker of the cluster.
type node struct {
	ID         int32
	Address    string
	Rack       string
	Down       bool
	Cordoned   bool // gets no new replicas
	Controller bool
	Leaders    int
	Replicas   int
	Total      int64 // bytes of its disk; negative: unknown
	Free       int64 // likewise
	DiskFailed bool
}

// Used returns the share of the disk that is in use, in percent; negative: unknown.
func (n *node) Used() int {
	if n.Total <= 0 || n.Free < 0 {
		return -1
	}
	return int(100 * (n.Total - n.Free) / n.Total)
}

// slot names a partition.
type slot struct {
	topic     string
	partition int32
}

// overview is the state of the cluster.
type overview struct {
	Nodes      []node
	Partitions int
	Troubled   []placed // without a leader, or with too few replicas in sync
	Moving     []moving
	Controller int32
	// Refusal is set if the user may not describe the cluster. The overview then has only the nodes and
	// the user's partitions, as every Kafka client gets them.
	Refusal error

	present []balance.Partition // with the replicas that the present moves lead to
	sizes   map[slot]int64      // bytes of the largest replica
}

// moving is a partition whose replicas are being moved.
type moving struct {
	Topic            string
	Partition        int32
	Adding, Removing []int32
	Size             int64
}

// overview returns the state of the cluster.
func (c *Cluster) overview(ctx context.Context) (*overview, error) {
	topics, metadata, err := c.topics(ctx)
	if err != nil {
		return nil, err
	}
	o := &overview{Controller: metadata.ControllerID, sizes: map[slot]int64{}}
	if err := o.addNodes(ctx, c); err != nil {
		return nil, err
	}
	moves, err := c.moves(ctx)
	switch {
	case err == nil:
		o.measure(ctx, c)
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		o.Refusal = err
	default:
		return nil, err
	}
	for i := range topics {
		for j := range topics[i].Partitions {
			o.addPartition(&topics[i], &topics[i].Partitions[j], moves)
		}
	}
	return o, nil
}

// Up returns how many nodes answer.
func (o *overview) Up() (n int) {
	for i := range o.Nodes {
		if !o.Nodes[i].Down {
			n++
		}
	}
	return n
}

// addNodes adds all brokers, including brokers that are down. Metadata responses leave these out.
func (o *overview) addNodes(ctx context.Context, c *Cluster) error {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	resp, err := req.RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("describe the cluster: %w", err)
	}
	for _, b := range resp.Brokers {
		n := node{ID: b.NodeID, Address: net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))), Down: b.IsFenced, Total: -1, Free: -1, Controller: b.NodeID == o.Controller}
		if b.Rack != nil {
			n.Rack = *b.Rack
		}
		o.Nodes = append(o.Nodes, n)
	}
	slices.SortFunc(o.Nodes, func(a, b node) int { return cmp.Compare(a.ID, b.ID) })
	return nil
}

func (o *overview) node(id int32) *node {
	for i := range o.Nodes {
		if o.Nodes[i].ID == id {
			return &o.Nodes[i]
		}
	}
	return &node{}
}

// moves returns the partitions that are being moved.
func (c *Cluster) moves(ctx context.Context) (map[slot]kmsg.ListPartitionReassignmentsResponseTopicPartition, error) {
	resp, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("list the moves: %w", err)
	}
	moves := map[slot]kmsg.ListPartitionReassignmentsResponseTopicPartition{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			moves[slot{t.Topic, p.Partition}] = p
		}
	}
	return moves, nil
}

// measure asks all nodes for the sizes of their disks and replicas. A node that does not answer
// counts as down, and the size of its disk stays unknown.
func (o *overview) measure(ctx context.Context, c *Cluster) {
	var asking sync.WaitGroup
	var mu sync.Mutex // guards o.sizes
	for i := range o.Nodes {
		n := &o.Nodes[i]
		if n.Down {
			continue
		}
		asking.Go(func() {
			resp, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(ctx, c.Broker(n.ID))
			if err != nil {
				n.Down = true
				return
			}
			mu.Lock()
			defer mu.Unlock()
			n.Cordoned = len(resp.Dirs) > 0
			for _, dir := range resp.Dirs {
				n.Total, n.Free, n.Cordoned = dir.TotalBytes, dir.UsableBytes, n.Cordoned && dir.IsCordoned
				n.DiskFailed = n.DiskFailed || dir.ErrorCode == kerr.KafkaStorageError.Code
				for _, t := range dir.Topics {
					for _, p := range t.Partitions {
						at := slot{t.Topic, p.Partition}
						o.sizes[at] = max(o.sizes[at], p.Size)
					}
				}
			}
		})
	}
	asking.Wait()
}

// addPartition counts a partition. A replica that is being added need not be in sync yet.
func (o *overview) addPartition(t *topic, p *kmsg.MetadataResponseTopicPartition, moves map[slot]kmsg.ListPartitionReassignmentsResponseTopicPartition) {
	o.Partitions++
	if p.Leader >= 0 {
		o.node(p.Leader).Leaders++
	}
	for _, id := range p.Replicas {
		o.node(id).Replicas++
	}
	at := slot{t.Name, p.Partition}
	move, isMoving := moves[at]
	present := balance.Partition{Topic: t.Name, Number: p.Partition, Replicas: p.Replicas}
	if isMoving {
		o.Moving = append(o.Moving, moving{t.Name, p.Partition, move.AddingReplicas, move.RemovingReplicas, o.sizes[at]})
		present.Replicas = without(move.Replicas, move.RemovingReplicas)
	}
	o.present = append(o.present, present)
	late := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool {
		return slices.Contains(p.ISR, id) || slices.Contains(move.AddingReplicas, id)
	})
	if p.Leader < 0 || len(late) > 0 {
		o.Troubled = append(o.Troubled, placed{t.Name, p.Partition, p.Leader, p.Replicas, p.ISR})
	}
}

func without(all, removed []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(all), func(id int32) bool { return slices.Contains(removed, id) })
}

// ids writes a list of nodes.
func ids(nodes []int32) string {
	words := make([]string, len(nodes))
	for i, id := range nodes {
		words[i] = strconv.Itoa(int(id))
	}
	return strings.Join(words, ", ")
}
