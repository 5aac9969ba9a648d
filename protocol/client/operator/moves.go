package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
)

// Moving is a partition that is being reassigned.
type Moving struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"`
	Adding    []int32 `json:"adding"`
	Removing  []int32 `json:"removing"`
}

// Former returns the replicas that the partition had before the move.
func (m *Moving) Former() []int32 { return without(m.Replicas, m.Adding) }

// Target returns the replicas that the partition will have after the move.
func (m *Moving) Target() []int32 { return without(m.Replicas, m.Removing) }

// Moves has the partitions that are being reassigned.
type Moves map[Partition]Moving

// Partitions returns the names of the partitions, sorted.
func (m Moves) Partitions() []Partition { return slices.SortedFunc(maps.Keys(m), Partition.compare) }

// Moves returns all partitions that are being reassigned.
func (c *Cluster) Moves(ctx context.Context) (Moves, error) { return listMoves(ctx, c.Client) }

func listMoves(ctx context.Context, broker kmsg.Requestor) (Moves, error) {
	resp, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, broker)
	if err = cmp.Or(err, kerr.ErrorForCode(orEmpty(resp).ErrorCode)); err != nil {
		return nil, fmt.Errorf("list reassignments: %w", err)
	}
	moves := Moves{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			moves[Partition{t.Topic, p.Partition}] = Moving{t.Topic, p.Partition, p.Replicas, p.AddingReplicas, p.RemovingReplicas}
		}
	}
	return moves, nil
}

// maxMoves keeps a request small enough for one entry of the controller's log.
const maxMoves = 500

// Move begins moves. The cluster then carries them out by itself. A move whose To is nil cancels
// the reassignment of its partition.
func (c *Cluster) Move(ctx context.Context, moves []Move) error {
	for some := range slices.Chunk(moves, maxMoves) {
		if err := c.assign(ctx, some); err != nil {
			return err
		}
	}
	return nil
}

// assign sends one request and returns the error of the first partition that has one.
func (c *Cluster) assign(ctx context.Context, moves []Move) error {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = c.timeoutMillis()
	topics := map[string]int{} // indexes in the request
	for _, m := range moves {
		if _, ok := topics[m.Topic]; !ok {
			topics[m.Topic] = len(req.Topics)
			req.Topics = append(req.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: m.Topic})
		}
		t := &req.Topics[topics[m.Topic]]
		t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: m.Number, Replicas: m.To})
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout+time.Second)
	defer cancel()
	resp, err := req.RequestWith(ctx, c.Client)
	if err == nil {
		err = kafkaerr.FromCode(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return fmt.Errorf("reassign partitions: %w", err)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			// An unknown partition was deleted after the plan was made.
			err := kafkaerr.FromCode(p.ErrorCode, p.ErrorMessage)
			if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
				return fmt.Errorf("reassign %s: %w", Partition{t.Topic, p.Partition}, err)
			}
		}
	}
	return nil
}

// Cordon keeps new replicas from a node, or allows them again (KIP-1066).
func (c *Cluster) Cordon(ctx context.Context, node int32, closed bool) error {
	var dirs *string
	if closed {
		dirs = kmsg.StringPtr("*")
	}
	err := c.alterNode(ctx, node, "cordoned.log.dirs", dirs)
	if err != nil && !errors.Is(err, kerr.BrokerIDNotRegistered) { // such a node gets no replicas anyway
		return fmt.Errorf("cordon node %d: %w", node, err)
	}
	return nil
}

// alterNode sets a config of a node, or deletes it if value is nil.
func (c *Cluster) alterNode(ctx context.Context, node int32, name string, value *string) error {
	req := alterConfigs(kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(node)), map[string]*string{name: value})
	resp, err := c.askNodeOrOther(ctx, node, req)
	if err != nil {
		return err
	}
	return alterError(resp)
}

// askNodeOrOther sends a change of a node's configs to that node. If it is down, any other node
// takes the change.
func (c *Cluster) askNodeOrOther(
	ctx context.Context, node int32, req *kmsg.IncrementalAlterConfigsRequest,
) (resp *kmsg.IncrementalAlterConfigsResponse, err error) {
	metadata, err := kafkaerr.ConfirmedMetadata(ctx, c.Client, onlyBrokers())
	if err != nil {
		return nil, err
	}
	var candidates []int32
	for _, b := range metadata.Brokers {
		if b.NodeID == node {
			candidates = slices.Insert(candidates, 0, node)
		} else {
			candidates = append(candidates, b.NodeID)
		}
	}
	err = kerr.BrokerNotAvailable
	for _, id := range candidates {
		own := *req // a client may still read a request that has failed
		if resp, err = own.RequestWith(ctx, c.Broker(id)); err == nil || ctx.Err() != nil {
			break
		}
	}
	return resp, err
}

func without(all, removed []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(all), func(id int32) bool { return slices.Contains(removed, id) })
}
