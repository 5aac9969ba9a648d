package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/show"
)

// clusterStatus is the result of `cluster status`.
type clusterStatus struct {
	Cluster         string              `json:"cluster"`
	Healthy         bool                `json:"healthy"`
	Controller      int32               `json:"controller"` // -1: none
	Nodes           []nodeStatus        `json:"nodes"`
	Topics          int                 `json:"topics"`
	Partitions      int                 `json:"partitions"`
	UnderReplicated int                 `json:"under_replicated"`
	Leaderless      int                 `json:"leaderless"`
	Unwritable      int                 `json:"below_min_insync_replicas"`
	Moving          int                 `json:"moving"` // partitions that are being reassigned
	Troubled        []troubledPartition `json:"troubled"`
	Problems        []string            `json:"problems"`
}

type nodeStatus struct {
	ID       int32  `json:"id"`
	Address  string `json:"address"`
	Rack     string `json:"rack,omitempty"`
	State    string `json:"state"` // see stateUp
	Leaders  int    `json:"leaders"`
	Replicas int    `json:"replicas"`
	InSync   int    `json:"in_sync"`

	disk diskProblem
}

type troubledPartition struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Problem   string  `json:"problem"` // leaderless or under-replicated
	Leader    int32   `json:"leader"`
	Replicas  []int32 `json:"replicas"`
	ISR       []int32 `json:"isr"`
}

// readStatus asks one broker for the metadata, and then every broker whether it serves, because the
// metadata has a dead broker until the others notice.
func readStatus(ctx context.Context, client *kgo.Client, wantNodes int) (clusterStatus, error) {
	status, nodes, err := readPartitions(ctx, client)
	if err != nil {
		return status, err
	}
	probe(ctx, client, nodes)
	status.countUnwritable(ctx, kadm.NewClient(client))
	for _, node := range nodes {
		status.Nodes = append(status.Nodes, *node)
	}
	slices.SortFunc(status.Nodes, func(a, b nodeStatus) int { return int(a.ID) - int(b.ID) })
	status.judge(wantNodes)
	return status, nil
}

// readPartitions reads the nodes and partitions from the metadata. The State of a node is empty if
// the cluster takes it for alive.
func readPartitions(ctx context.Context, source requester) (status clusterStatus, nodes map[int32]*nodeStatus, err error) {
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, source)
	if err != nil {
		return status, nil, err
	}
	status = clusterStatus{Controller: metadata.ControllerID, Troubled: []troubledPartition{}, Problems: []string{}}
	if metadata.ClusterID != nil {
		status.Cluster = *metadata.ClusterID
	}
	// A broker that cannot list reassignments has none.
	moves, _ := listMoves(ctx, source)
	status.Moving = len(moves)
	nodes = map[int32]*nodeStatus{}
	for _, broker := range metadata.Brokers {
		node := &nodeStatus{ID: broker.NodeID, Address: net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port)))}
		if broker.Rack != nil {
			node.Rack = *broker.Rack
		}
		nodes[node.ID] = node
	}
	addFenced(ctx, source, nodes)
	for _, topic := range metadata.Topics {
		if topic.Topic != nil {
			status.countTopic(*topic.Topic, topic, nodes, moves)
		}
	}
	slices.SortFunc(status.Troubled, func(a, b troubledPartition) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return status, nodes, nil
}

func (s *clusterStatus) countTopic(
	name string, topic kmsg.MetadataResponseTopic, nodes map[int32]*nodeStatus, moves map[partitionKey]movingPartition,
) {
	if !topic.IsInternal {
		s.Topics++
	}
	for _, partition := range topic.Partitions {
		if !topic.IsInternal {
			s.count(partition, nodes)
		}
		s.check(name, partition, moves[partitionKey{name, partition.Partition}].Adding)
	}
}

// count adds one partition to the totals and to the counts of its nodes. The caller leaves out
// internal topics.
func (s *clusterStatus) count(partition kmsg.MetadataResponseTopicPartition, nodes map[int32]*nodeStatus) {
	node := func(id int32) *nodeStatus {
		if nodes[id] == nil {
			nodes[id] = &nodeStatus{ID: id, Address: "-", State: stateDown + "not registered"}
		}
		return nodes[id]
	}
	s.Partitions++
	for _, id := range partition.Replicas {
		node(id).Replicas++
	}
	for _, id := range partition.ISR {
		node(id).InSync++
	}
	if partition.Leader >= 0 {
		node(partition.Leader).Leaders++
	}
}

// check adds a partition to Troubled if it has no leader or too few replicas in sync. The replicas
// that a reassignment adds need not be in sync before it ends.
func (s *clusterStatus) check(topic string, partition kmsg.MetadataResponseTopicPartition, adding []int32) {
	problem := ""
	expected := slices.DeleteFunc(slices.Clone(partition.Replicas), func(id int32) bool {
		return slices.Contains(adding, id) && !slices.Contains(partition.ISR, id)
	})
	if len(partition.ISR) < len(expected) {
		problem = "under-replicated"
		s.UnderReplicated++
	}
	if partition.Leader < 0 {
		problem = "leaderless"
		s.Leaderless++
	}
	if problem != "" {
		s.Troubled = append(s.Troubled, troubledPartition{
			topic, partition.Partition, problem, partition.Leader, partition.Replicas, partition.ISR,
		})
	}
}

// judge lists the problems of the cluster. It is healthy if there are none.
func (s *clusterStatus) judge(wantNodes int) {
	up := 0
	for _, node := range s.Nodes {
		if strings.HasPrefix(node.State, stateDown) {
			s.Problems = append(s.Problems, fmt.Sprintf("node %d is %s", node.ID, node.State))
			continue
		}
		up++
		if node.disk != "" {
			s.Problems = append(s.Problems, fmt.Sprintf("the disk of node %d %s", node.ID, node.disk))
		}
	}
	if up < wantNodes {
		s.Problems = append(s.Problems, fmt.Sprintf("%d of %d nodes are up", up, wantNodes))
	}
	if s.Controller < 0 {
		s.Problems = append(s.Problems, "there is no controller")
	}
	s.Problems = append(s.Problems, s.partitionProblems()...)
	s.Healthy = len(s.Problems) == 0
}

// partitionProblems returns a sentence for each kind of trouble with partitions, the worst first.
func (s *clusterStatus) partitionProblems() (problems []string) {
	if s.Leaderless > 0 {
		problems = append(problems, show.Plural(int64(s.Leaderless), "partition")+" without a leader: they accept and serve nothing")
	}
	if s.Unwritable > 0 {
		problems = append(problems, show.Plural(int64(s.Unwritable), "partition")+
			" with fewer replicas in sync than min.insync.replicas: producing with acks=all is refused or waits")
	}
	if s.UnderReplicated > 0 {
		problems = append(problems, show.Plural(int64(s.UnderReplicated), "partition")+" under-replicated: another failure may stop them")
	}
	return problems
}
