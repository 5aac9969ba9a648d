package delivery

import (
	"fmt"

	"github.com/google/btree"

	"balsa/log"
	"balsa/protocol/rules/bounds"
	"balsa/server/queue/share"
)

// A worker can say why it releases or rejects a record (AcknowledgeArgs.Error). The leader keeps
// the last such error until the record is done, and writes it into the record's dead letter.
//
// The errors are not replicated. The one that matters comes with the last delivery, and its dead
// letter is written at once. So a change of leader rarely loses it, and the replicated state keeps
// its few bytes for each record.

// workerError is the last error that a worker has reported for a record.
type workerError struct {
	offset   log.Offset
	delivery int16 // the delivery count when it was reported
	text     string
}

// size estimates the memory of the error, in bytes.
func (w workerError) size() int64 { return 64 + int64(len(w.text)) }

// describe returns the error of a record with this delivery count. It names the delivery unless
// that was the last one, which may have ended in another way.
func (w workerError) describe(deliveries int16) string {
	if w.delivery == deliveries {
		return w.text
	}
	return fmt.Sprintf("delivery %d: %s", w.delivery, w.text)
}

// workerErrors has the errors of one share partition. The zero value is empty.
type workerErrors struct {
	byOffset *btree.BTreeG[workerError]
	memory   *bounds.Account
}

// first returns the error with the lowest offset in a range.
func (w *workerErrors) first(from, last log.Offset) (found workerError, ok bool) {
	if w.byOffset != nil {
		w.byOffset.AscendGreaterOrEqual(workerError{offset: from}, func(next workerError) bool {
			found, ok = next, next.offset <= last
			return false
		})
	}
	return found, ok
}

// forget removes the errors of a range of offsets.
func (w *workerErrors) forget(from, last log.Offset) {
	for old, ok := w.first(from, last); ok; old, ok = w.first(from, last) {
		w.byOffset.Delete(old)
		w.memory.Add(-old.size())
	}
}

// follow removes the errors of the records that are done after a change. start is that of the
// window.
func (w *workerErrors) follow(c share.Change, start log.Offset) {
	if w.byOffset == nil {
		return
	}
	w.forget(0, start-1)
	for _, r := range c.Runs {
		if r.State.Decided() {
			w.forget(r.First, r.Last)
		}
	}
}

// snapshot returns a copy in constant time, for reading without Engine.mu.
func (w *workerErrors) snapshot() workerErrors {
	if w.byOffset == nil {
		return workerErrors{}
	}
	return workerErrors{byOffset: w.byOffset.Clone()}
}

func (w *workerErrors) clear() {
	w.memory.Close()
	*w = workerErrors{}
}

// keepError notes an error for the records that an acknowledgement has released or given up.
// Released records leave half of the memory free, so that many retries do not cost a dead letter
// its error. The caller holds e.mu.
func (e *Engine) keepError(s *sharePartition, acknowledged []share.Run, text string) {
	w, user := &s.errors, e.Bounds.UserOf(bounds.Group, s.group)
	if w.byOffset == nil {
		w.byOffset = btree.NewG(16, func(a, b workerError) bool { return a.offset < b.offset })
		w.memory = e.WorkerErrors.Open(user)
	}
	w.memory.Assign(user)
	reserve := e.Bounds.Limit(bounds.WorkerErrors) / 2
	for _, r := range acknowledged {
		if r.State != share.Available && r.State != share.Archiving {
			continue
		}
		w.forget(r.First, r.Last)
		for next := (workerError{r.First, r.DeliveryCount, text}); next.offset <= r.Last; next.offset++ {
			if r.State == share.Available && !e.WorkerErrors.Fits(user, reserve) || w.memory.Check(next.size()) != nil {
				break
			}
			w.byOffset.ReplaceOrInsert(next)
			w.memory.Add(next.size())
		}
	}
}
