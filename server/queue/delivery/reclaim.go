package delivery

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/server/queue/share"
)

// This file has what a queue needs to free finished records behind one that waits
// (docs/internals/adr/0026-reclaim.md).

// Finished returns the offsets from one up to another, which is exclusive, that all groups are done
// with, by the replicated state. It leaves out the ignored groups, which are sorted. Without other
// groups nothing is finished.
func (e *Engine) Finished(from, to log.Offset, ignored []string) (finished []log.OffsetRange) {
	all := []log.OffsetRange{{First: from, Last: to - 1}}
	for _, group := range e.replicated.ids() {
		if _, skip := slices.BinarySearch(ignored, group); skip || from >= to {
			continue
		}
		if state := e.replicated.stateOf(group); state != nil {
			if all = finishedOf(state, all); len(all) == 0 {
				return nil
			}
			finished = all
		}
	}
	return finished
}

// finishedOf returns the parts of ascending ranges that a group is done with.
func finishedOf(state *share.Partition, ranges []log.OffsetRange) (both []log.OffsetRange) {
	for r := range state.Finished(ranges[0].First, ranges[len(ranges)-1].Last+1) {
		for ranges[0].Last < r.First {
			ranges = ranges[1:]
		}
		for i := 0; i < len(ranges) && ranges[i].First <= r.Last; i++ {
			part := log.OffsetRange{First: max(r.First, ranges[i].First), Last: min(r.Last, ranges[i].Last)}
			if n := len(both); n > 0 && both[n-1].Last+1 == part.First {
				both[n-1].Last = part.Last
			} else {
				both = append(both, part)
			}
		}
	}
	return both
}

// Windows describes the windows of all groups together.
type Windows struct {
	// Start is the lowest start offset. Reach is the highest end of a window with delayed records, or
	// with finished ones behind unfinished ones; 0 if all groups work in order.
	Start, Reach log.Offset
	Dormant      []string // the groups that do not count for these two, sorted
	// StateBytes is about the size of the states. ChangeBytes is that of the entries which this
	// process has applied to them since the last Restate.
	StateBytes, ChangeBytes int64
	Groups                  int
}

// Windows returns a summary of the replicated state.
func (e *Engine) Windows() Windows {
	w := Windows{Start: math.MaxInt64}
	for _, group := range e.replicated.ids() {
		if e.rightsOf(group).Dormant {
			w.Dormant = append(w.Dormant, group)
		}
	}
	slices.Sort(w.Dormant)
	r := &e.replicated
	r.mu.Lock()
	defer r.mu.Unlock()
	w.StateBytes, w.Groups = int64(r.cancelled.size()), len(r.groups)
	for group, s := range r.groups {
		w.StateBytes, w.ChangeBytes = w.StateBytes+int64(s.Size()), w.ChangeBytes+r.updates[group]
		if _, dormant := slices.BinarySearch(w.Dormant, group); dormant {
			continue
		}
		w.Start = min(w.Start, s.Start())
		if n := s.Counts(); n.Decided > 0 || n.Delayed > 0 {
			w.Reach = max(w.Reach, s.End())
		}
	}
	return w
}

// Restate writes the state of each group into the log again, piece by piece, and returns when that is
// committed. The changes (IsChange) that were applied before the call are obsolete then.
func (e *Engine) Restate(ctx context.Context) error {
	to := e.Log.HighWatermark() // these changes are about no later records
	e.replicated.mu.Lock()
	derived := e.replicated.derived
	e.replicated.mu.Unlock()
	for _, group := range e.replicated.ids() {
		if err := e.restateGroup(ctx, group, to); err != nil {
			return fmt.Errorf("restate share group %q: %w", group, err)
		}
	}
	if err := e.restateCancellations(ctx); err != nil {
		return err
	}
	e.replicated.mu.Lock()
	defer e.replicated.mu.Unlock()
	if e.replicated.derived != derived { // a replica that lacks the earlier changes would derive another state
		return fmt.Errorf("%w: a share group was created or reset meanwhile", kerr.KafkaStorageError)
	}
	clear(e.replicated.updates)
	return nil
}

func (e *Engine) restateGroup(ctx context.Context, group string, to log.Offset) error {
	r := share.Restatement{To: to}
	var leader *share.Leader
	for !r.Done() {
		step, err := e.restateStep(group, &r, &leader)
		if err == nil {
			err = step.Wait(ctx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// restateStep proposes the next piece of a group's state. The first step only sets leader, and returns
// the decisions in flight: a hand-off among them may be refused, and must not be restated then.
func (e *Engine) restateStep(group string, r *share.Restatement, leader **share.Leader) (*Decision, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := e.update(group)
	switch {
	case err != nil:
		return nil, err
	case *leader == nil:
		*leader = s.leader
		return s.decisionsInFlight(), nil
	case *leader != s.leader:
		return nil, fmt.Errorf("%w: the state was replaced meanwhile", kerr.KafkaStorageError)
	}
	e.proposeDeferred(s)
	p := e.proposeEntry(s, &entry{op: opChange, group: group, change: s.leader.Restate(r)})
	return &Decision{proposals: []Proposal{p}}, nil
}

// IsChange says whether an entry of batch.KindShare only changes records of a group. The others create,
// replace or delete its state.
func IsChange(payload []byte) bool {
	e, _, err := decodeEntryHeader(payload)
	return err == nil && e.op == opChange
}

// PassStalled lets each group with a filter pass the records that it does not want, also behind one that
// it wants. It does so only if the group has not moved on since the last call, because a passed record
// gets no second chance when the filter changes. Groups without a filter pass the gaps that their index
// knows, which Depths would count as waiting.
func (e *Engine) PassStalled() {
	budget := &cpuBudget{left: housekeepingBudget}
	for _, group := range e.replicated.ids() {
		if e.passStalled(group) {
			e.indexNow(group, indexScope{below: e.Log.HighWatermark()}, budget)
		}
	}
}

// passStalled returns true if the group has a filter and has not moved on.
func (e *Engine) passStalled(group string) (stalled bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := e.update(group)
	if err != nil || s.config.Verdict.Dormant {
		return false
	}
	if stalled = s.leader.End() == s.lastEnd; stalled {
		e.propose(s, s.index.PassFirst(share.MaxChangeRuns))
	}
	s.lastEnd = s.leader.End()
	return stalled && s.filter != nil
}
