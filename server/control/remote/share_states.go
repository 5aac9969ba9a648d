package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/raft"
	"balsa/server/coordinator"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/partition"
	"balsa/server/queue/share"
)

// ShareStates manages the share partitions of groups on the leaders of the topics' partitions,
// wherever these are.
type ShareStates struct{ Config }

var _ coordinator.ShareStates = (*ShareStates)(nil)

// Initialize implements coordinator.ShareStates.
func (s *ShareStates) Initialize(
	ctx context.Context, group string, epoch share.Epoch, partitions []metadata.TopicPartition,
) []error {
	return shareErrors(s.send(ctx, shareRequest{op: shareInitialize, group: group, epoch: epoch, starts: withoutStart(partitions)}))
}

// Add implements coordinator.ShareStates.
func (s *ShareStates) Add(
	ctx context.Context, group string, epoch share.Epoch, partitions []metadata.TopicPartition,
) []error {
	return shareErrors(s.send(ctx, shareRequest{op: shareAdd, group: group, epoch: epoch, starts: withoutStart(partitions)}))
}

// Delete implements coordinator.ShareStates.
func (s *ShareStates) Delete(
	ctx context.Context, group string, epoch share.Epoch, partitions []metadata.TopicPartition,
) []error {
	errs := shareErrors(s.send(ctx, shareRequest{op: shareDelete, group: group, epoch: epoch, starts: withoutStart(partitions)}))
	for i, p := range partitions {
		if p.Topic == metadata.OffsetsTopicID {
			errs[i] = nil // a group can subscribe to it, but it has no share partitions
		}
	}
	return errs
}

// Alter implements coordinator.ShareStates.
func (s *ShareStates) Alter(
	ctx context.Context, group string, epoch share.Epoch, starts []coordinator.ShareStart,
) []error {
	return shareErrors(s.send(ctx, shareRequest{op: shareAlter, group: group, epoch: epoch, starts: starts}))
}

// Describe implements coordinator.ShareStates.
func (s *ShareStates) Describe(
	ctx context.Context, group string, decided bool, partitions []metadata.TopicPartition,
) []coordinator.ShareState {
	op := shareDescribe
	if decided {
		op = shareDescribeDecided
	}
	return s.describe(ctx, op, group, partitions)
}

// Report implements coordinator.ShareStates.
func (s *ShareStates) Report(
	ctx context.Context, group string, partitions []metadata.TopicPartition,
) []coordinator.ShareState {
	return s.describe(ctx, shareReport, group, partitions)
}

func (s *ShareStates) describe(
	ctx context.Context, op shareOp, group string, partitions []metadata.TopicPartition,
) []coordinator.ShareState {
	states := s.send(ctx, shareRequest{op: op, group: group, starts: withoutStart(partitions)})
	for i := range states {
		if errors.Is(states[i].Err, kerr.GroupIDNotFound) {
			states[i] = coordinator.ShareState{Start: -1, Lag: -1}
		}
	}
	return states
}

func withoutStart(partitions []metadata.TopicPartition) []coordinator.ShareStart {
	starts := make([]coordinator.ShareStart, len(partitions))
	for i, p := range partitions {
		starts[i].TopicPartition = p
	}
	return starts
}

func shareErrors(states []coordinator.ShareState) []error {
	errs := make([]error, len(states))
	for i := range states {
		errs[i] = states[i].Err
	}
	return errs
}

// send sends a request to the leaders of its partitions. For up to retryTimeout it repeats the
// request for partitions that have no leader or whose leader has moved.
func (s *ShareStates) send(ctx context.Context, req shareRequest) []coordinator.ShareState {
	ctx, cancel := context.WithTimeout(ctx, retryTimeout)
	defer cancel()
	states := make([]coordinator.ShareState, len(req.starts))
	left := make([]int, len(req.starts))
	for i := range left {
		left[i] = i
	}
	timers.FollowLeader(ctx, retryTimeout, func() bool {
		s.ask(ctx, req, left, states)
		left = slices.DeleteFunc(left, func(i int) bool { return !errors.Is(states[i].Err, kerr.NotLeaderForPartition) })
		return len(left) > 0
	})
	return states
}

// ask sends the request once, for the partitions with the given indexes, to all nodes in parallel.
func (s *ShareStates) ask(ctx context.Context, req shareRequest, which []int, states []coordinator.ShareState) {
	image := s.Image()
	byNode := map[raft.NodeID][]int{}
	for _, i := range which {
		p := req.starts[i]
		placed, exists := image.Partition(p.Topic, p.Partition)
		if !exists {
			states[i] = coordinator.ShareState{Err: kerr.UnknownTopicOrPartition}
			continue
		}
		leader := s.Leader(p.Topic, p.Partition).Leader
		if leader == raft.NoNode && len(placed.Replicas) > 0 && s.Alive(placed.Replicas[0]) {
			leader = placed.Replicas[0] // it leads a new partition before its announcement has come
		}
		if leader == raft.NoNode {
			states[i] = coordinator.ShareState{Err: kerr.NotLeaderForPartition}
			continue
		}
		byNode[leader] = append(byNode[leader], i)
	}
	var wg sync.WaitGroup
	for node, indexes := range byNode {
		wg.Go(func() {
			part := shareRequest{op: req.op, group: req.group, epoch: req.epoch}
			for _, i := range indexes {
				part.starts = append(part.starts, req.starts[i])
			}
			for k, state := range s.askNode(ctx, node, part) {
				if errors.Is(state.Err, kerr.UnknownTopicOrPartition) {
					state.Err = kerr.NotLeaderForPartition // one of the two nodes has old metadata
				}
				states[indexes[k]] = state
			}
		})
	}
	wg.Wait()
}

func (s *ShareStates) askNode(ctx context.Context, node raft.NodeID, req shareRequest) []coordinator.ShareState {
	states, err := peer.Call(ctx, s.Peers, node, shareStatesService, req)
	if err = peer.Complete(states, len(req.starts), err); err == nil {
		return states
	}
	states = make([]coordinator.ShareState, len(req.starts))
	for i := range states {
		states[i].Err = fmt.Errorf("%w: %w", kerr.NotLeaderForPartition, err)
	}
	return states
}

// serveShareStates carries out a request. It handles the partitions in parallel, because each waits
// for its own log.
func (r receiver) serveShareStates(ctx context.Context, _ raft.NodeID, req shareRequest) (shareAnswer, error) {
	states := make([]coordinator.ShareState, len(req.starts))
	var wg sync.WaitGroup
	for i, start := range req.starts {
		p, err := r.partitions.Get(start.Topic, start.Partition)
		if err != nil {
			states[i].Err = err
			continue
		}
		wg.Go(func() { states[i] = doShare(ctx, p, &req, log.Offset(start.Offset)) })
	}
	wg.Wait()
	return states, nil
}

func doShare(ctx context.Context, p *partition.Partition, req *shareRequest, start log.Offset) coordinator.ShareState {
	switch req.op {
	case shareInitialize:
		return coordinator.ShareState{Err: p.ShareInitialize(ctx, req.group, req.epoch)}
	case shareAdd:
		return coordinator.ShareState{Err: p.ShareAdd(ctx, req.group, req.epoch)}
	case shareDelete:
		return coordinator.ShareState{Err: p.Delivery().Delete(ctx, req.group, req.epoch)}
	case shareAlter:
		return coordinator.ShareState{Err: p.ShareReset(ctx, req.group, req.epoch, start)}
	default: // only requests to describe are left
		ranges := 0
		if req.op == shareDescribeDecided {
			ranges = coordinator.MaxDecidedRanges
		}
		found, err := p.Delivery().Progress(req.group, ranges)
		state := coordinator.ShareState{
			Start: int64(found.Start), LeaderEpoch: int32(found.Epoch), Lag: found.Lag,
			InFlight: found.InFlight, Delayed: found.Delayed, DeadLettering: found.DeadLettering,
			Decided: found.Decided, Err: err,
		}
		if req.op == shareReport && err == nil {
			state.Report = report(p, req.group)
		}
		return state
	}
}

// reportKeys is the number of keys that the report of a partition names at most.
const reportKeys = 5

// report says why records of a group wait. After an error it is empty: the numbers are still valid.
func report(p *partition.Partition, group string) string {
	r, err := p.Delivery().Report(group, reportKeys)
	if err != nil {
		return ""
	}
	r.Misplaced = p.Misplaced()
	return string(r.JSON())
}
