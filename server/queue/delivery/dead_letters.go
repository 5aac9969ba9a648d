package delivery

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/log/batch"
	"balsa/server/queue/share"
)

// A record becomes a dead letter in these steps:
//
//  1. Its last lock ends (timerFired) or a member rejects it (Acknowledge). share.Leader gives it
//     up.
//  2. Engine.propose replicates that decision, and followUp calls startDeadLetters.
//  3. writeDeadLetters reads the record, and makes its letter (letterCollector).
//  4. remote.DeadLetters appends the letter on the leader of the dead-letter partition.
//  5. discard tells share.Leader that the record is done.

const (
	// maxDeadLetters is the largest number of dead letters that are written together.
	maxDeadLetters = 100
	// maxCollectedBytes bounds their memory. If writing fails, all of them may be written again.
	maxCollectedBytes = 1 << 20
	// deadLetterPause is the pause after a failure.
	deadLetterPause = time.Second
)

// startDeadLetters starts a goroutine that writes a group's dead letters, unless one runs or the
// owner lacks a right. The goroutine ends when no letters are left, or when this replica no longer
// leads. The caller holds e.mu.
func (e *Engine) startDeadLetters(s *sharePartition) {
	if s.writingDeadLetters || s.leader.Counts().Archiving == 0 || e.life.Err() != nil {
		return
	}
	blocked := s.config.Verdict.Blocked
	if blocked != "" && blocked != s.blocked {
		e.Logger.Warn("dead letters wait because their owner lacks a right: see `balsa doctor`", "group", s.group, "topic", e.Topic,
			"partition", e.Partition, "dead-letter topic", s.config.DeadLetterTopic, "reason", blocked)
	}
	if s.blocked = blocked; blocked != "" {
		return
	}
	s.writingDeadLetters = true
	e.background.Go(func() {
		for due, ok := e.nextDeadLetters(s); ok; due, ok = e.nextDeadLetters(s) {
			if !e.writeDeadLetters(s, due) && !timers.Sleep(e.life, deadLetterPause) {
				return
			}
		}
	})
}

// deadRecords are records that need dead letters.
type deadRecords struct {
	runs    []share.Run
	config  GroupConfig
	errors  workerErrors
	givenUp *Decision // the decisions in flight, one of which may be to give up the records
}

// nextDeadLetters returns the next records that need dead letters. ok is false if there are none;
// followUp starts to write later ones.
func (e *Engine) nextDeadLetters(s *sharePartition) (due deadRecords, ok bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var runs []share.Run
	if e.partitions[s.group] == s {
		if now, err := e.update(s.group); err == nil && now == s && s.config.Verdict.Blocked == "" { // otherwise Tick starts again
			// A record that is not committed may be lost, and then needs no dead letter.
			runs = runsBelow(s.leader.Archiving(maxDeadLetters), e.Log.HighWatermark())
		}
	}
	if len(runs) == 0 || e.life.Err() != nil {
		s.writingDeadLetters = false
		return deadRecords{}, false
	}
	e.proposeDeferred(s)
	return deadRecords{runs: runs, config: s.config, errors: s.errors.snapshot(), givenUp: s.decisionsInFlight()}, true
}

// writeDeadLetters copies the first due records to the dead-letter topic, and then discards them.
// If the leader dies in between, the next one writes the letters again. It returns false if it
// failed.
func (e *Engine) writeDeadLetters(s *sharePartition, due deadRecords) bool {
	// Until the decision is committed, another leader could still deliver the records.
	if due.givenUp.Wait(e.life) != nil {
		return false
	}
	w := letterCollector{engine: e, group: s.group, config: due.config, errors: due.errors}
	w.addressed = e.IsQueue() && len(e.replicated.ids()) > 1
	topic := due.config.DeadLetterTopic
	runs, err := w.addRuns(due.runs)
	if err == nil && len(w.letters) > 0 && topic != "" {
		var written int
		if written, err = e.WriteDeadLetters(e.life, topic, w.letters); err != nil {
			e.discard(s, w.coveredBy(written, runs)) // so that these are not written again
		}
	}
	if errors.Is(err, ErrLoading) {
		return false
	}
	if err != nil {
		e.Logger.Warn("cannot write dead letters, trying again", "group", s.group, "topic", e.Topic, "partition", e.Partition,
			"dead-letter topic", topic, "err", err)
		return false
	}
	e.discard(s, runs)
	return true
}

// runsBelow returns the parts of ascending runs that lie below an offset.
func runsBelow(runs []share.Run, end log.Offset) []share.Run {
	for i := range runs {
		if runs[i].First >= end {
			return runs[:i]
		}
		runs[i].Last = min(runs[i].Last, end-1)
	}
	return runs
}

// discard marks records as done after their dead letters were written.
func (e *Engine) discard(s *sharePartition, runs []share.Run) {
	if len(runs) == 0 {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.partitions[s.group] != s {
		return
	}
	if now, err := e.update(s.group); err == nil && now == s {
		e.propose(s, s.leader.DeadLettersWritten(runs))
		e.wakeNextFetch(s) // the window may have room for new records again
	}
}

// letterCollector collects dead letters that are written together.
type letterCollector struct {
	engine  *Engine
	group   string
	config  GroupConfig
	errors  workerErrors
	letters []batch.Record
	offsets []log.Offset // of the dead record, for each letter
	bytes   int          // size of letters
	// addressed says that other groups have had the records, so a redrive is only for this one.
	addressed bool
}

// coveredBy returns the parts of runs that the first letters cover.
func (w *letterCollector) coveredBy(letters int, runs []share.Run) []share.Run {
	if letters == 0 {
		return nil
	}
	last := w.offsets[letters-1]
	for i := range runs {
		if runs[i].Last >= last {
			runs[i].Last = last
			return runs[:i+1]
		}
	}
	return runs
}

func (w *letterCollector) full() bool { return w.bytes >= maxCollectedBytes }

// addRuns adds dead letters for the records in runs until the collector is full. It returns the
// runs that it has covered. Records that were deleted or compacted away get no dead letters.
func (w *letterCollector) addRuns(runs []share.Run) ([]share.Run, error) {
	for i := range runs {
		run := &runs[i]
		for at := run.First; at <= run.Last; {
			next, err := w.addPiece(run, at)
			if err != nil {
				return nil, err
			}
			if next <= at {
				break
			}
			if at = next; w.full() {
				run.Last = min(run.Last, at-1)
				return runs[:i+1], nil
			}
		}
	}
	return runs, nil
}

// addPiece adds dead letters for the records of run in the next piece of the log, and returns the
// offset after the piece. If the log has nothing at offset at, it returns at.
func (w *letterCollector) addPiece(run *share.Run, at log.Offset) (next log.Offset, err error) {
	e := w.engine
	slice, aborted, err := e.Log.Read(at, e.Log.HighWatermark(), firstReadBytes, w.config.ReadCommitted) // the run may end within a batch
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return at, nil
	}
	if err != nil {
		return at, err
	}
	data, err := slice.AppendIntact(nil)
	next = slice.NextOffset
	slice.Release()
	if err != nil {
		return at, storageError(err)
	}
	for len(data) > 0 && !w.full() {
		h := batch.Batch(data).Header()
		b := batch.Batch(data[:h.Length])
		data, next = data[h.Length:], h.NextOffset()
		if h.IsControl() || isAborted(&h, aborted) {
			continue
		}
		if next, err = w.addBatch(b, run, at); err != nil {
			return at, storageError(err)
		}
	}
	return next, nil
}

// addBatch adds dead letters for the records of run in b, from offset at on, until the collector
// is full. It returns the offset after them.
func (w *letterCollector) addBatch(b batch.Batch, run *share.Run, at log.Offset) (next log.Offset, err error) {
	r := b.Records(batch.DefaultMaxInflate)
	defer r.Close()
	for r.Next() {
		rec := r.Record()
		if rec.Offset < at || rec.Offset > run.Last || !w.isFor(&rec) {
			continue
		}
		letter := w.letter(&rec, run)
		w.letters, w.offsets = append(w.letters, letter), append(w.offsets, rec.Offset)
		w.bytes += letter.Size()
		if w.full() {
			return rec.Offset + 1, nil
		}
	}
	return b.Header().NextOffset(), r.Err()
}
