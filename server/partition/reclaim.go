package partition

import (
	"context"
	"errors"
	"slices"
	"time"

	"balsa/internal/invariant"
	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/queue/delivery"
)

// A queue frees finished records behind one that waits: the leader replicates a limit
// (reclaim_decide.go), and each replica removes the records below it that its share groups are done
// with. docs/internals/adr/0026-reclaim.md has the reasons.

// reclaimEntry is the payload of batch.KindReclaim. Only the last one counts.
type reclaimEntry struct {
	// To is the limit. No consumer group, deduplication window, open transaction or backup needs a
	// record below it. A later entry may lower it.
	To log.Offset
	// Restated is the last entry whose changes to share groups were restated by later ones.
	Restated log.Index
	// Dormant lists the share groups for which the queue keeps no records, sorted.
	Dormant []string
}

// Fields implements wire.Message.
func (e *reclaimEntry) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Int(f, &e.To)
	wire.Uint(f, &e.Restated)
	f.Strings(&e.Dormant)
}

// reclaimState follows from these entries. It is part of the machine's state.
type reclaimState struct {
	reclaimEntry
	index   log.Index  // of the last entry; 0: there was none
	reached log.Offset // the highest To so far
}

// Fields implements wire.Message.
func (s *reclaimState) Fields(f *wire.Fields) {
	s.reclaimEntry.Fields(f)
	wire.Uint(f, &s.index)
	wire.Int(f, &s.reached)
}

// applyReclaim applies an entry of batch.KindReclaim.
func (m *machine) applyReclaim(e raft.Entry) {
	var decision reclaimEntry
	err := wire.Decode(e.Payload, &decision)
	invariant.Check(err == nil, "reclaim entry %d: %v", e.Index, err)
	decision.Restated = max(decision.Restated, m.reclaim.Restated)
	m.reclaim = reclaimState{decision, e.Index, max(m.reclaim.reached, decision.To)}
	m.p.wakeReclaim()
}

// wakeReclaim makes the cleaner look at this replica.
func (p *Partition) wakeReclaim() {
	p.reclaimWanted.Store(true)
	notify(p.reclaimDue)
}

func (p *Partition) reclaimState() reclaimState {
	p.machine.mu.Lock()
	defer p.machine.mu.Unlock()
	return p.machine.reclaim
}

// mayReclaim says whether this replica may have something to reclaim.
func (p *Partition) mayReclaim() bool {
	return p.IsQueue() && p.reclaimState().applies(p.logStartOffset())
}

// applies says whether the log start offset has not passed the limit. A limit at the log start frees
// the deleted records in the first segment, and the restated changes.
func (s reclaimState) applies(logStart log.Offset) bool {
	return s.To >= logStart && (s.To > 0 || s.Restated > 0)
}

// reclaimArgs returns the arguments for the log. The finished records are looked up anew for each
// rewrite, because a new group or a lower limit may have come since.
func (p *Partition) reclaimArgs() log.ReclaimArgs {
	p.machine.mu.Lock()
	state, lastMark := p.machine.reclaim, p.machine.lastMark
	p.machine.mu.Unlock()
	return log.ReclaimArgs{
		Start: p.logStartOffset(), Covered: state.index, ObsoleteTo: state.Restated, Active: p.machine.activeProducers,
		LeastGain: restateCost * p.delivery.Windows().StateBytes,
		Finished: func(from, to log.Offset) []log.OffsetRange {
			// The limit is read before and after the states. So it holds for the moment that they show.
			before := p.reclaimState()
			finished := p.delivery.Finished(from, min(to, before.To), before.Dormant)
			if after := p.reclaimState(); after.To < before.To || !slices.Equal(after.Dormant, before.Dormant) {
				return nil
			}
			return finished
		},
		Obsolete: func(i log.Index, kind batch.Kind, payload []byte) bool {
			switch kind {
			case batch.KindShare:
				return delivery.IsChange(payload)
			case batch.KindSkippedTick:
				return p.machine.hasLaterTick(payload)
			case batch.KindBackup:
				return i < lastMark
			default:
				return kind == batch.KindReclaim // Restated comes from a later one
			}
		},
	}
}

// reclaimAll frees finished records in the queues of this node whenever it is woken, until ctx ends.
func (c *cleaner) reclaimAll(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.reclaimDue:
		}
		for _, r := range c.m.partitions() {
			if r.partition.reclaimWanted.Swap(false) && r.plog.Failed() == nil && r.partition.mayReclaim() {
				c.reclaim(ctx, r)
			}
		}
	}
}

// reclaim frees the finished records of one replica.
func (c *cleaner) reclaim(ctx context.Context, r *localReplica) {
	attempt := func() error {
		args, began := r.partition.reclaimArgs(), c.m.Now()
		args.Throttle = c.pace.Wait
		done, err := r.plog.Reclaim(ctx, args)
		if c.bytesRead.Add(done.BytesRead); done.SegmentsWritten > 0 {
			r.bell.Ring()
			c.m.Logger.Debug("finished messages freed", "topic", r.partition.Topic, "partition", r.id.Partition,
				"bytes before", done.BytesBefore, "bytes after", done.BytesAfter, "segments", done.SegmentsRead,
				"took", c.m.Now().Sub(began).Round(time.Millisecond))
		}
		return err
	}
	err := attempt()
	if errors.Is(err, log.ErrNotSaved) {
		if err = r.group.Checkpoint(); err == nil {
			err = attempt()
		}
	}
	if err != nil && !errors.Is(err, log.ErrNotSaved) { // the next sweep tries again
		c.logFailure(r, err)
	}
}
