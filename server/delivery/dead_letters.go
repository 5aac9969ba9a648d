package delivery

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/log/batch"
	"balsa/server/share"
)

const (
	// maxDeadLetters is the largest number of dead letters that are written together.
	maxDeadLetters = 100
	// deadLetterBytes is the size at which they are written although there are fewer. If writing
	// fails, all of them may be written again.
	deadLetterBytes = 1 << 20
	// deadLetterPause is the pause after a failure.
	deadLetterPause = time.Second
)

// startDeadLetters starts writeDeadLetters in the background if a group has records to write and
// may write them, and if it does not run yet. The caller holds e.mu.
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
	e.background.Go(func() { e.writeDeadLetters(s) })
}

// writeDeadLetters copies the records that a group has given up to its dead-letter topic. It returns
// when there are no more, or when this replica no longer leads. A record is archived after its dead
// letter is committed. So if the leader dies in between, the next one writes the letter again.
func (e *Engine) writeDeadLetters(s *sharePartition) {
	for {
		due, ok := e.nextDeadLetters(s)
		if !ok {
			return
		}
		if !e.writeAndArchive(s, due) && !timers.Sleep(e.life, deadLetterPause) {
			return
		}
	}
}

// deadRecords are records that need dead letters.
type deadRecords struct {
	runs    []share.Run
	config  GroupConfig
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
	return deadRecords{runs: runs, config: s.config, givenUp: s.decisionsInFlight()}, true
}

// writeAndArchive writes the dead letters of the first due records, and archives these records. It
// returns false if it failed.
func (e *Engine) writeAndArchive(s *sharePartition, due deadRecords) bool {
	// Until the decision is committed, another leader could still deliver the records.
	if due.givenUp.Wait(e.life) != nil {
		return false
	}
	w := deadLetterBatch{engine: e, group: s.group, config: due.config}
	topic := due.config.DeadLetterTopic
	runs, err := w.addRuns(due.runs)
	if err == nil && len(w.letters) > 0 && topic != "" {
		var written int
		if written, err = e.WriteDeadLetters(e.life, topic, w.letters); err != nil {
			e.archive(s, w.coveredBy(written, runs)) // so that these are not written again
		}
	}
	if err != nil {
		e.Logger.Warn("cannot write dead letters, trying again", "group", s.group, "topic", e.Topic, "partition", e.Partition,
			"dead-letter topic", topic, "err", err)
		return false
	}
	e.archive(s, runs)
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

// archive archives records after their dead letters were written.
func (e *Engine) archive(s *sharePartition, runs []share.Run) {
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

// deadLetterBatch collects dead letters that are written together.
type deadLetterBatch struct {
	engine  *Engine
	group   string
	config  GroupConfig
	letters []batch.Record
	offsets []log.Offset // of the dead record, for each letter
	bytes   int          // size of letters
}

// coveredBy returns the parts of runs that the first letters cover.
func (w *deadLetterBatch) coveredBy(letters int, runs []share.Run) []share.Run {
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

func (w *deadLetterBatch) full() bool { return w.bytes >= deadLetterBytes }

// addRuns adds dead letters for the records in runs until the batch is full. It returns the runs
// that it has covered. Records that were deleted or compacted away get no dead letters.
func (w *deadLetterBatch) addRuns(runs []share.Run) ([]share.Run, error) {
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
func (w *deadLetterBatch) addPiece(run *share.Run, at log.Offset) (next log.Offset, err error) {
	e := w.engine
	slice, aborted, err := e.Log.Read(at, e.Log.HighWatermark(), firstReadBytes, w.config.ReadCommitted) // the run may end within a batch
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return at, nil
	}
	if err != nil {
		return at, err
	}
	data, err := slice.AppendTo(nil)
	next = slice.NextOffset
	slice.Release()
	if err != nil {
		return at, storageError(err)
	}
	for len(data) > 0 && !w.full() {
		h, err := batch.ParseHeader(data)
		if err != nil {
			return at, storageError(err)
		}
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

// addBatch adds dead letters for the records of run in b, from offset at on, until the batch of
// letters is full. It returns the offset after them.
func (w *deadLetterBatch) addBatch(b batch.Batch, run *share.Run, at log.Offset) (next log.Offset, err error) {
	r := b.Records(batch.DefaultMaxInflate)
	defer r.Close()
	for r.Next() {
		rec := r.Record()
		if rec.Offset < at || rec.Offset > run.Last {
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
