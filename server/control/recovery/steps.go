package recovery

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"balsa/log"
	"balsa/raft"
	"balsa/server/coordinator/verdict"
	"balsa/server/metadata"
)

// step is an order to one node. Exactly one field is set.
type step struct {
	Ping   bool `json:"ping,omitzero"`
	Survey bool `json:"survey,omitzero"`
	// Rejoin has the id of a refused data directory that is to join anew.
	Rejoin  uint64   `json:"rejoin,omitzero"`
	ShutOut *shutOut `json:"shut_out,omitzero"`
	Change  *change  `json:"change,omitzero"`
	// Open waits until the node has opened its replicas for this version of the metadata.
	Open uint64 `json:"open,omitzero"`
	// Clear empties the replicas of these groups that are unusable or forked.
	Clear        *revivals `json:"clear,omitzero"`
	Revive       *revivals `json:"revive,omitzero"`
	LimitOffsets *revivals `json:"limit_offsets,omitzero"`
	// EndTransactions has the nodes that may coordinate transactions. They get Judge.
	EndTransactions []raft.NodeID      `json:"end_transactions,omitempty"`
	Judge           []verdict.Producer `json:"judge,omitempty"`
}

// shutOut has the arguments of raft.Host.ShutOut.
type shutOut struct {
	Cluster string                 `json:"cluster"`
	Except  map[raft.NodeID]uint64 `json:"except"`
	Term    uint64                 `json:"term"`
	Index   log.Index              `json:"index"`
}

type revivals struct {
	Term uint64    `json:"term"`
	Of   []revival `json:"of"`
}

// result is the answer to a step.
type result struct {
	Report   *report           `json:"report,omitzero"`
	Version  uint64            `json:"version,omitzero"` // of the metadata after a change; 0: there was none
	Led      []raft.GroupID    `json:"led,omitempty"`    // the groups in which the node has completed the step
	Changes  int               `json:"changes,omitzero"`
	Outcomes []verdict.Outcome `json:"outcomes,omitempty"` // in the order of step.Judge
}

var errUnknownStep = errors.New("the nodes do not understand each other: run the same release on all")

func (n *node) serveStep(ctx context.Context, s step) (r result, err error) {
	switch {
	case s.Ping:
	case s.Survey:
		r.Report, err = n.report()
	case s.Rejoin != 0:
		n.rejoin(s.Rejoin)
	case s.ShutOut != nil:
		err = n.Host.ShutOut(s.ShutOut.Cluster, s.ShutOut.Except, s.ShutOut.Term, s.ShutOut.Index)
	case s.Change != nil:
		r.Version, err = n.commit(ctx, s.Change)
	case s.Open > 0:
		err = n.open(ctx, s.Open)
	case s.Clear != nil:
		for _, one := range s.Clear.Of {
			if slices.Contains(one.Forked, n.Host.Node()) {
				err = errors.Join(err, n.Replicas.ClearForked(one.Group))
			} else {
				err = errors.Join(err, n.Replicas.ClearUnusable(one.Group, one.Empty))
			}
		}
	case s.Revive != nil:
		err = n.revive(ctx, s.Revive)
	case s.LimitOffsets != nil:
		r = n.limitOffsets(s.LimitOffsets.Of)
	case s.EndTransactions != nil:
		r, err = n.endOwnTransactions(ctx, s.EndTransactions)
	case s.Judge != nil:
		var shards []int32
		r.Outcomes, shards = n.Shards.Judge(s.Judge)
		r.Led = shardGroups(shards)
	default:
		err = errUnknownStep
	}
	return r, err
}

func (n *node) open(ctx context.Context, version uint64) error {
	within, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	if _, err := n.Machine.WaitVersion(within, version); err != nil {
		return fmt.Errorf("node %d does not get the recovered metadata, see its log: %w", n.Host.Node(), err)
	}
	select {
	case <-n.Opened:
		n.Replicas.Sync(n.Machine.Image())
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// reviveConcurrency is the number of groups that a node revives at once. They share their fsyncs.
const reviveConcurrency = 32

// revive carries out the revivals that name this node.
func (n *node) revive(ctx context.Context, all *revivals) error {
	var running errgroup.Group
	running.SetLimit(reviveConcurrency)
	for _, r := range all.Of {
		if r.Node != n.Host.Node() {
			continue
		}
		running.Go(func() error {
			g, err := n.Replicas.Salvage(r.Group)
			if err != nil {
				return err
			}
			return g.Force(ctx, r.Seen, all.Term, nil)
		})
	}
	return running.Wait()
}

// limitOffsets moves committed offsets back to the ends of the revived partitions. Their groups would
// otherwise skip the records that are written there next.
func (n *node) limitOffsets(partitions []revival) result {
	byGroup := map[raft.GroupID]revival{}
	for _, r := range partitions {
		byGroup[r.Group] = r
	}
	moved, shards := n.Shards.LimitOffsets(func(topic [16]byte, partition int32) (log.Offset, log.Epoch) {
		if r, ok := byGroup[raft.GroupID{Topic: topic, Partition: partition}]; ok {
			return log.Offset(r.End), r.Seen.LastEpoch
		}
		return math.MaxInt64, math.MaxInt32
	})
	return result{Led: shardGroups(shards), Changes: moved}
}

func shardGroups(shards []int32) (ids []raft.GroupID) {
	for _, shard := range shards {
		ids = append(ids, raft.GroupID{Topic: metadata.CoordinatorTopic, Partition: shard})
	}
	return ids
}
