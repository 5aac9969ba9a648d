package log

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sort"

	"balsa/internal/invariant"
)

// errOvertaken means that the compacted segments were deleted meanwhile.
var errOvertaken = errors.New("the log changed meanwhile")

// replace puts next in the place of old, a run of segments. The files of next are durable. The
// checkpoint decides which files belong to the log, so it is written after the new files are
// durable and before the old ones are deleted. After an error next is not part of the log, unless
// the log has failed.
func (l *Log) replace(old []*segment, next *segment) error {
	l.adminMu.Lock()
	defer l.adminMu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	l.mu.RLock()
	segments, cleanedTo := l.segments, l.cleanedTo
	l.mu.RUnlock()
	k := slices.Index(segments, old[0])
	if k < 0 || k+len(old) >= len(segments) || !slices.Equal(segments[k:k+len(old)], old) {
		return errOvertaken
	}
	if err := l.rewriteCheckpoint(slices.Concat(segments[:k], []*segment{next}, segments[k+len(old):]), cleanedTo); err != nil {
		return err
	}
	l.publishReplaced(old, next)
	// Files that cannot be deleted now are deleted later, or by the next Open.
	_ = l.deleteSegments()
	return nil
}

// noteCleaned saves durably that the log is compacted up to o. It fails if the log was reset after
// v was taken.
func (l *Log) noteCleaned(v *view, o Offset) error {
	l.adminMu.Lock()
	defer l.adminMu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	// The log was reset if the first segment behind o is gone: no truncation reaches it, and
	// retention deletes the compacted part first.
	k := sort.Search(len(v.segments), func(k int) bool { return v.segments[k].base >= o })
	l.mu.RLock()
	same := k < len(v.segments) && slices.Contains(l.segments, v.segments[k])
	l.mu.RUnlock()
	if !same {
		return errOvertaken
	}
	before := l.CleanedTo()
	if o < before && before <= v.firstOffset() { // the log was reset just before v was taken
		return errOvertaken
	}
	invariant.Check(o >= before, "I8: the compacted part of %s shrinks from offset %d to %d", l.dir, before, o)
	if err := l.rewriteCheckpoint(nil, o); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cleanedTo = o
	return nil
}

// rewriteCheckpoint writes the checkpoint again with these segments; nil means the current ones.
// The state in it does not change. The caller holds adminMu.
func (l *Log) rewriteCheckpoint(segments []*segment, cleanedTo Offset) error {
	old, err := readCheckpoint(l.fs, l.dir)
	if err != nil {
		return err
	}
	if old == nil || old.reset || old.Index != l.saved {
		return fmt.Errorf("%w: the checkpoint on disk is not the one at %d", ErrNotSaved, l.saved)
	}
	file, err := l.newCheckpointFile(old.Checkpoint, old.nextOffset, segments)
	if err != nil {
		return err
	}
	file.cleanedTo = cleanedTo
	if err := writeAtomically(l.fs, checkpointPath(l.dir), file.encode()); err != nil {
		if now, again := readCheckpoint(l.fs, l.dir); again == nil && now != nil && bytes.Equal(now.encode(), old.encode()) {
			return err
		}
		return l.fail(err)
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return l.fail(err) // a crash may leave either checkpoint
	}
	return nil
}

// publishReplaced shows the new segment to readers. Readers of the old ones go on with the open
// files, or take a new view.
func (l *Log) publishReplaced(old []*segment, next *segment) {
	l.mu.Lock()
	defer l.mu.Unlock()
	k := slices.Index(l.segments, old[0]) // segments may have been added behind
	end := l.segments[k+len(old)].baseIndex
	l.segments = slices.Concat(l.segments[:k], []*segment{next}, l.segments[k+len(old):])
	for _, s := range old {
		l.size -= s.size
	}
	l.size += next.size
	l.toDelete = append(l.toDelete, old...)
	l.ring.trim(end)
	l.generation++
}

// abortedBelow returns the aborted transactions that have records below o.
func (l *Log) abortedBelow(o Offset) (abortedRuns, error) {
	txns, err := l.AbortedTxns(0, o)
	runs := abortedRuns{}
	for _, t := range txns {
		runs.add(t.ProducerID, t.First, t.Last)
	}
	return runs, err
}

// mergeTxns writes the transaction index of next, which replaces old. Transactions that ended below
// upTo are left out, because their records are removed. It is durable after a SyncDir.
func mergeTxns(old []*segment, next *segment, upTo Offset) error {
	if err := removeIfThere(next.txns.file.disk, next.txns.file.path); err != nil { // left by an earlier attempt
		return err
	}
	var needed []AbortedTxn
	for _, s := range old {
		txns, err := s.txns.all()
		if err != nil {
			return err
		}
		for _, t := range txns {
			if t.Last >= upTo {
				needed = append(needed, t)
			}
		}
	}
	if len(needed) == 0 {
		return nil
	}
	return next.txns.replace(needed)
}
