package delivery

import (
	"context"
	"fmt"
	"math"
	"slices"

	"balsa/log"
	"balsa/server/queue/share"
)

// cancellationsID stands for the cancellations where entries and snapshots name a group. No group
// has this id.
const cancellationsID = ""

// cancellations has the cancelled records above the log start offset, so that a new or reset group
// does not get them. A group's own window forgets them when its start passes them.
//
// They are the Archiving runs of a window, which makes them compact and cheap to copy.
type cancellations struct {
	window *share.Partition // nil: there are none
}

// collect adds the records that a change cancels.
func (c *cancellations) collect(change share.Change, logStart log.Offset) {
	for _, r := range change.Runs {
		if !r.Cancelled() || r.Last < logStart {
			continue
		}
		if c.window == nil {
			c.window = share.New(logStart)
		}
		c.window.Apply(share.Change{Runs: []share.Run{{First: r.First, Last: r.Last, State: share.Archiving}}})
	}
}

func (c *cancellations) advanceStart(logStart log.Offset) {
	if c.window == nil {
		return
	}
	c.window.AdvanceStart(logStart)
	if c.window.Len() == 0 {
		c.window = nil
	}
}

// ranges returns the cancelled records in ascending order.
func (c *cancellations) ranges() []share.Range {
	if c.window == nil {
		return nil
	}
	return c.window.Decided(math.MaxInt)
}

// size is share.Partition.Size.
func (c *cancellations) size() int {
	if c.window == nil {
		return 0
	}
	return c.window.Size()
}

// cancelledForAll returns the change that discards the cancelled records from an offset on. It
// leaves out those that some group still needs: whoever cancelled them may lack the rights for that
// group. The caller holds r.mu.
func (r *replicatedState) cancelledForAll(from log.Offset) (c share.Change) {
	for _, cancelled := range r.cancelled.ranges() {
		for o := max(cancelled.First, from); o <= cancelled.Last; o++ {
			if !r.isNeeded(o) {
				c.Runs = append(c.Runs, share.CancelledRun(share.Range{First: o, Last: o}))
			}
		}
	}
	return c
}

// isNeeded says whether some group may still get a record. The caller holds r.mu.
func (r *replicatedState) isNeeded(o log.Offset) bool {
	for _, s := range r.groups {
		if at, _ := s.At(o); isUndecided(s, o) && !at.Cancelled() {
			return true
		}
	}
	return false
}

// restateCancellations writes the cancellations into the log again.
func (e *Engine) restateCancellations(ctx context.Context) error {
	term, err := e.Log.Leadership()
	if err != nil {
		return err
	}
	e.replicated.mu.Lock()
	all := e.replicated.cancelled.ranges()
	e.replicated.mu.Unlock()
	for ranges := range slices.Chunk(all, share.MaxChangeRuns) {
		restated := entry{op: opChange, group: cancellationsID}
		for _, r := range ranges {
			restated.change.Runs = append(restated.change.Runs, share.CancelledRun(r))
		}
		if err := e.Log.Propose(term.Epoch, restated.encode()).Wait(ctx); err != nil {
			return fmt.Errorf("restate the cancelled records: %w", err)
		}
	}
	return nil
}
