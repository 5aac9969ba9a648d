package delivery

import (
	"context"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/protocol/rules/queueing"
	"balsa/server/queue/share"
)

// stateRequest is a coordinator's request that creates, replaces or deletes a group's state, and
// its entry.
type stateRequest struct {
	epoch    share.Epoch
	proposal Proposal
}

// Initialize gives a share group a state that starts at an offset, if it has none. From then on, a
// queue keeps every record until the group is done with it. Initialize returns when the state is
// committed.
//
// epoch orders the requests of coordinators. Errors: NOT_LEADER_OR_FOLLOWER, REQUEST_TIMED_OUT,
// KAFKA_STORAGE_ERROR, INVALID_REQUEST if the partition has too many groups, and FENCED_STATE_EPOCH
// if a later request about the group came first. If the group has no state, any later deletion by
// the same coordinator shard counts. So a request that is not late may get FENCED_STATE_EPOCH, too;
// the coordinator then sends a new one.
func (e *Engine) Initialize(ctx context.Context, group string, epoch share.Epoch, start log.Offset) error {
	return e.changeState(ctx, &entry{op: opInitialise, group: group, epoch: epoch, start: start})
}

// Reset replaces a group's state by a new one that starts at an offset. The group need not have a
// state. Errors are those of Initialize.
func (e *Engine) Reset(ctx context.Context, group string, epoch share.Epoch, start log.Offset) error {
	return e.changeState(ctx, &entry{op: opReset, group: group, epoch: epoch, start: start})
}

// Delete deletes a group's state. It succeeds if there is none. Errors are those of Initialize.
func (e *Engine) Delete(ctx context.Context, group string, epoch share.Epoch) error {
	return e.changeState(ctx, &entry{op: opDelete, group: group, epoch: epoch})
}

// changeState proposes an entry that creates, replaces or deletes a group's state, and waits for
// it. The leader's copy of the state is made again after that.
func (e *Engine) changeState(ctx context.Context, request *entry) error {
	p, err := e.proposeState(request)
	if err != nil || p == nil {
		return err
	}
	if err := p.Wait(ctx); err != nil {
		return err
	}
	e.activity.use.Note() // a worker is about to begin
	e.waiting.wakeAll(request.group)
	return nil
}

// proposeState proposes the entry of a request. It returns nil if the request changes nothing.
func (e *Engine) proposeState(request *entry) (Proposal, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkTerm(); err != nil {
		return nil, err
	}
	if needed, err := e.fence(request); err != nil || !needed {
		return nil, err
	}
	group := request.group
	if request.op != opDelete && e.replicated.stateOf(group) == nil {
		if err := e.admitGroup(group); err != nil {
			return nil, err
		}
	}
	s := e.partitions[group]
	if s == nil {
		s = &sharePartition{group: group}
		e.partitions[group] = s
	}
	e.proposeDeferred(s)
	p := e.proposeEntry(s, request)
	e.requests[group] = stateRequest{request.epoch, p}
	s.stop()
	return p, nil
}

// fence returns FENCED_STATE_EPOCH if a later request about the group came first. needed is false
// if the request changes nothing. The caller holds e.mu, and this replica leads.
func (e *Engine) fence(request *entry) (needed bool, err error) {
	maps.DeleteFunc(e.requests, func(_ string, r stateRequest) bool {
		return r.proposal.Settled() // the replicated state has it, or it failed
	})
	latest, exists := e.replicated.latestEpoch(request.group, request.epoch.Shard)
	other, changing := e.requests[request.group]
	if changing && !other.epoch.Before(latest) {
		latest = other.epoch
	}
	switch late := request.epoch.Before(latest); {
	case late && request.op == opDelete && !exists && !changing:
		return false, nil
	case late:
		return false, fmt.Errorf("%w: request %v about share group %q is older than request %v",
			kerr.FencedStateEpoch, request.epoch, request.group, latest)
	}
	// A state without a shard keeps its epoch, because its members would take a new one for a reset. No
	// late deletion needs fencing: a coordinator initialises again only after it has deleted this state.
	keepsEpoch := latest == request.epoch || latest.Shard == queueing.NoShard || request.epoch.Shard == queueing.NoShard
	return !exists || changing || request.op != opInitialise || !keepsEpoch, nil
}

// Progress describes how far a share group is.
type Progress struct {
	Start         log.Offset // the share-partition start offset (SPSO): the group is done with all records below it
	Epoch         log.Epoch  // the leader epoch
	Lag           int64      // records that are not acknowledged yet
	InFlight      int64      // records of the lag that a member has acquired
	Delayed       int64      // records of the lag that are delayed
	DeadLettering int64      // records that were given up, and whose dead letters are yet to be written
	// Decided lists the records from Start on that will not be delivered, or not any more.
	Decided []share.Range
}

// Progress returns the replicated progress of a group, with at most maxRanges ranges in Decided.
// Errors: NOT_LEADER_OR_FOLLOWER, and GROUP_ID_NOT_FOUND if the group has no state on this
// partition.
func (e *Engine) Progress(group string, maxRanges int) (Progress, error) {
	term, err := e.Log.Leadership()
	if err != nil {
		return Progress{}, err
	}
	e.awaitEnforced(group)
	s := e.replicated.stateOf(group)
	if s == nil {
		return Progress{}, kerr.GroupIDNotFound
	}
	n := s.Counts()
	end := e.Log.HighWatermark()
	unread := e.countUnread(group, max(s.End(), e.Log.LogStart()), end)
	start := s.Start()
	if start == s.End() && len(unread.unwanted) > 0 && unread.unwanted[0].First <= start {
		start = unread.unwanted[0].Last + 1
	}
	return Progress{
		Start: start, Epoch: term.Epoch, Lag: unread.records + n.Available + n.Delayed + n.Acquired,
		InFlight: n.Acquired, Delayed: n.Delayed + unread.delayed, DeadLettering: n.Archiving,
		Decided: appendRanges(s.Decided(maxRanges), unread.unwanted, maxRanges),
	}, nil
}

// appendRanges appends ranges that follow others, up to limit ranges.
func appendRanges(ranges, more []share.Range, limit int) []share.Range {
	for _, r := range more {
		if n := len(ranges); n > 0 && ranges[n-1].Last+1 == r.First {
			ranges[n-1].Last = r.Last
		} else if n < limit {
			ranges = append(ranges, r)
		}
	}
	return ranges
}
