package raft

import (
	"fmt"
	"math"
	"syscall"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/invariant"
	"balsa/log"
	"balsa/log/batch"
)

// logAppend holds the arguments of log.Log.Append.
type logAppend struct {
	batches []batch.Batch
	epochs  []log.Epoch // of each batch
	flush   log.Flush
	durable bool // the entries must be durable before they are acknowledged
}

// convert returns the batches that the log stores for entries of the library, and when they must be
// durable.
func (s *entryStore) convert(logs []*hraft.Log) (logAppend, error) {
	a := logAppend{batches: make([]batch.Batch, 0, len(logs)), epochs: make([]log.Epoch, 0, len(logs))}
	next := s.plog.NextOffset()
	removed := int64(0) // entries of a gap whose end has not come yet
	mustFlush, newMembers := s.plog.FlushesEveryAppend(), false
	for _, l := range logs {
		invariant.Check(l.Term>>31 == 0, "term %d does not fit a leader epoch", l.Term)
		blankStale(l, next)
		var b batch.Batch
		var err error
		switch formOf(l) {
		case formGap:
			if removed++; l.Data == nil {
				continue
			}
			b, err = gapFrom(l, removed, next)
			removed = 0
		case formReplicated, formUrgent:
			b, err = s.replicated(l, next)
		default:
			b, err = toBatch(l)
		}
		if err != nil {
			return logAppend{}, err
		}
		h := b.Header()
		next += log.Offset(h.LastOffsetDelta) + 1
		// Internal entries are decisions. They are durable whatever the topic's flush policy is.
		mustFlush = mustFlush || h.IsInternal()
		newMembers = newMembers || changesMembers(l)
		a.batches, a.epochs = append(a.batches, b), append(a.epochs, log.Epoch(l.Term))
	}
	if removed > 0 {
		return logAppend{}, fmt.Errorf("append entry %d: the end of its gap is missing", logs[len(logs)-1].Index)
	}
	a.flush, a.durable = s.flushOf(mustFlush, newMembers), mustFlush
	return a, nil
}

// flushOf says when entries that are being appended must be durable. A leader fsyncs them while
// they are sent to the followers, see parallelSync.
func (s *entryStore) flushOf(mustFlush, newMembers bool) log.Flush {
	switch {
	case !mustFlush:
		return log.FlushAsConfigured
	case !newMembers && s.leadsOthers():
		return log.FlushByCaller
	default:
		// The library uses new members at once. They may need a smaller majority, so earlier
		// entries can be committed without another acknowledgement that parallelSync could hold
		// back.
		return log.FlushNow
	}
}

// replicated returns a producer's batch that came from the leader. It must have the epoch and
// offset that it would get here, and the disk must have space for it.
func (s *entryStore) replicated(l *hraft.Log, next log.Offset) (batch.Batch, error) {
	b := batch.Batch(l.Data)
	if space := s.space(); space == SpaceCritical || space > SpaceAmple && formOf(l) != formUrgent {
		return nil, fmt.Errorf("append entry %d: too little space left: %w", l.Index, syscall.ENOSPC)
	}
	if h := b.Header(); h.BaseOffset != next || uint64(h.Epoch) != l.Term {
		return nil, fmt.Errorf("entry %d: leader numbered it offset %d epoch %d, here it is offset %d epoch %d: replicas diverged",
			l.Index, h.BaseOffset, h.Epoch, next, l.Term)
	}
	return b, nil
}

// gapFrom returns the gap that this log stores for the last entry l of a leader's gap. This replica
// may have the gap's first entries already. So its gap begins at next, covers only the given number
// of entries, and ends where the leader's gap ends.
func gapFrom(l *hraft.Log, entries int64, next log.Offset) (batch.Batch, error) {
	end := batch.Batch(l.Data).Header().NextOffset()
	if end < next || end-next > math.MaxInt32 || entries > batch.MaxGap {
		return nil, fmt.Errorf("entry %d: leader's gap ends at offset %d, here the next offset is %d: replicas diverged",
			l.Index, end, next)
	}
	return batch.Gap(entries, int64(end-next)), nil
}
