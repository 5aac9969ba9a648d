package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"balsa/raft"
	"balsa/server/coordinator/verdict"
	"balsa/server/kafka/handler"
	"balsa/server/metadata"
	"balsa/server/partition"
)

// The revived groups end at different moments. A partition may lack a marker that the coordinator has sent,
// or have a transaction that the coordinator does not know. Either would stop read_committed consumers for
// ever. The rules are those of a restore from the backup.

// endOwnTransactions ends such transactions in the groups that this node leads.
func (n *node) endOwnTransactions(ctx context.Context, coordinators []raft.NodeID) (result, error) {
	producers, led := n.producers()
	if len(producers) == 0 {
		return result{Led: led}, nil
	}
	outcomes, err := n.judge(ctx, coordinators, producers)
	if err != nil {
		return result{}, err
	}
	// A transaction that has gone on meanwhile has a coordinator, whose verdict may be about the next one.
	now, stillLed := n.producers()
	if len(stillLed) < len(led) {
		return result{}, fmt.Errorf("node %d has lost a leadership", n.Host.Node())
	}
	unchanged := map[verdict.Producer]bool{}
	for _, p := range now {
		unchanged[p] = true
	}
	var markers []handler.TransactionMarker
	for i, p := range producers {
		if p.Open && unchanged[p] && outcomes[i] != verdict.Pending {
			markers = append(markers, markerFor(p, outcomes[i]))
		}
	}
	return result{Led: led, Changes: len(markers)}, cmp.Or(n.WriteMarkers(ctx, markers)...)
}

func markerFor(p verdict.Producer, outcome verdict.Outcome) handler.TransactionMarker {
	return handler.TransactionMarker{
		Partition: metadata.TopicPartition{Topic: p.Topic, Partition: p.Partition},
		Marker: partition.Marker{
			ProducerID: p.ID, ProducerEpoch: p.Epoch, CoordinatorEpoch: max(p.CoordinatorEpoch, 0),
			Commit: outcome == verdict.Commit,
		},
	}
}

// producers returns the transactional producers in the groups that this node leads, and those groups.
func (n *node) producers() ([]verdict.Producer, []raft.GroupID) {
	producers, shards := n.Shards.Producers()
	led := shardGroups(shards)
	for _, p := range n.Replicas.Partitions() {
		if !p.Leads() {
			continue
		}
		led = append(led, p.ID)
		if p.IsMirror() {
			continue // the coordinators of its transactions are in another cluster
		}
		for _, s := range p.Producers() {
			if open := s.TransactionStart >= 0; open || s.CoordinatorEpoch >= 0 {
				producers = append(producers, verdict.Producer{
					Topic: p.ID.Topic, Partition: p.ID.Partition, ID: s.ProducerID, Epoch: s.ProducerEpoch,
					CoordinatorEpoch: s.CoordinatorEpoch, Open: open, Mark: int64(s.TransactionStart),
				})
			}
		}
	}
	return producers, led
}

// judge asks all coordinator shards about producers. It fails unless each shard has answered, because a
// producer that no shard knows is aborted.
func (n *node) judge(
	ctx context.Context, nodes []raft.NodeID, producers []verdict.Producer,
) ([]verdict.Outcome, error) {
	results, err := n.callAll(ctx, nodes, step{Judge: producers})
	if err != nil {
		return nil, err
	}
	outcomes, answered := make([]verdict.Outcome, len(producers)), map[raft.GroupID]bool{}
	for _, r := range results {
		if len(r.Outcomes) != len(outcomes) {
			return nil, errUnknownStep
		}
		for i, outcome := range r.Outcomes {
			outcomes[i] = max(outcomes[i], outcome)
		}
		for _, id := range r.Led {
			answered[id] = true
		}
	}
	if len(answered) < metadata.CoordinatorShards {
		return nil, errors.New("not all transactions have a coordinator")
	}
	return outcomes, nil
}
