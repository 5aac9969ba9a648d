package txn

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
)

// retryPause is the time before the next attempt after a failed write, or if no producer id was
// available.
const retryPause = 100 * time.Millisecond

// Completed is called when all markers of a Completion are written. The same write begins the
// next transaction, if its producer waits for that.
func (l *Leader) Completed(now time.Time, transactionalID string) {
	a, t := l.active[transactionalID], l.state.transactions[transactionalID]
	if a == nil || a.writing || !a.completing || !t.prepared() {
		return
	}
	complete := &stored{Transaction: t.completed(now.UnixMilli())}
	begin, begun := l.beginNext(a, complete, now)
	records := append([]record{transactionChanged{a.id, complete.Transaction}}, begin...)
	l.write(a.id, records, func(now time.Time, err *kerr.Error) {
		for _, w := range begun {
			w.reply(err)
		}
		if err != nil && !l.closed {
			l.timers.Schedule(&a.deadline, now.Add(retryPause))
		}
	})
}

// timeout returns when an ongoing transaction times out. StartTime comes from the clock of the
// leader at the time, which may differ from the present one.
func (l *Leader) timeout(t *stored, now time.Time) time.Time {
	period := time.Duration(t.Timeout) * time.Millisecond
	if !l.env.ClockAgreed.Holds(now) {
		return now.Add(period)
	}
	return timers.Deadline(now, time.UnixMilli(t.StartTime).Add(period), period)
}

// expireByDate makes transactions due whose timeout has passed by the system clock, which was set
// forward. Kafka aborts them, too, and so would the next leader of this shard. Timers alone would
// also miss the time for which the machine was suspended.
func (l *Leader) expireByDate(now time.Time) {
	for id, a := range l.active {
		if t := l.state.transactions[id]; t != nil && t.Status == Ongoing && !l.timeout(t, now).After(now) {
			l.timers.Schedule(&a.deadline, now)
		}
	}
}

// due handles the deadline of an active transaction.
func (l *Leader) due(a *active, now time.Time) {
	t := l.state.transactions[a.id]
	switch {
	case a.writing || t == nil:
		// The end of the write decides how to continue.
	case t.Status.prepared():
		l.Completed(now, a.id)
	case t.Status == Ongoing:
		l.abortTimedOut(a, t, now)
	}
}

// abortTimedOut aborts and fences a transaction that is open for longer than its producer's
// transaction.timeout.ms.
func (l *Leader) abortTimedOut(a *active, t *stored, now time.Time) {
	next, err := l.fence(t.Transaction, now)
	if err != nil {
		l.timers.Schedule(&a.deadline, now.Add(retryPause))
		return
	}
	l.env.Logger.Info("transaction timed out and is aborted", "transactionalId", a.id, "producerId", t.ProducerID,
		"epoch", t.Epoch, "timeout", time.Duration(t.Timeout)*time.Millisecond)
	l.write(a.id, l.endRecords(a.id, t, next, now), func(now time.Time, err *kerr.Error) {
		if err != nil && !l.closed {
			l.timers.Schedule(&a.deadline, now.Add(retryPause))
		}
	})
}

// maxExpired bounds the transactional ids that one call of expireIDs deletes, so that a large
// cleanup does not flood the log.
const maxExpired = 10_000

// expireIDs deletes transactional ids that were not used for transactional.id.expiration.ms. If
// such a producer returns, it gets INVALID_PRODUCER_ID_MAPPING.
func (l *Leader) expireIDs(now time.Time) {
	next := now.Add(l.env.Config.IDExpirationCheck)
	if !l.env.ClockAgreed.Holds(now) {
		l.timers.Schedule(&l.cleanup, next)
		return
	}
	expiration := l.env.Config.IDExpiration
	if l.env.IDExpiration != nil {
		expiration = l.env.IDExpiration()
	}
	before := now.Add(-expiration).UnixMilli()
	expired := 0
	for id, t := range l.state.transactions {
		if t.Status.open() || t.UpdateTime > before || l.busy(id) {
			continue
		}
		if expired == maxExpired {
			next = now.Add(retryPause)
			break
		}
		expired++
		l.deleteID(id)
	}
	if expired > 0 {
		l.env.Logger.Debug("transactional ids expired", "count", expired)
	}
	l.timers.Schedule(&l.cleanup, next)
}
