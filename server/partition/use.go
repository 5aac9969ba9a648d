package partition

import (
	"time"

	"balsa/log/batch"
	"balsa/server/queue/flow"
)

// countPublished counts the records of a committed batch.
func (p *Partition) countPublished(h *batch.Header) {
	if activity, now := p.delivery.Activity(), p.now(); !h.IsControl() {
		activity.NoteAge(now, time.UnixMilli(h.MaxTimestamp))
		activity.Publish(now, int64(h.Count))
	}
}

// Idle returns for how long no consumer has used this leader: neither a member of a share group, nor a
// client of Fetch that is ready to wait. Tools that only look at records do not wait. Errors are those
// of delivery.Activity.Idle.
func (p *Partition) Idle() (flow.Idle, error) {
	idle, err := p.delivery.Activity().Idle()
	fetched := p.fetched.Idle()
	p.waiters.mu.Lock()
	defer p.waiters.mu.Unlock()
	for w := range p.waiters.set { // a fetch session does not fetch a partition without changes
		if fetched = min(fetched, w.use.Idle()); !w.resting.Load() {
			fetched = 0
		}
	}
	return idle.Min(flow.Idle{All: fetched, Pollers: fetched}), err
}
