package delivery

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"balsa/server/queue/lanes"
)

// WaitingFetch wakes a ShareFetch that waits for records. It can wait for several partitions. It
// uses no goroutine and no timer.
type WaitingFetch struct {
	c         chan struct{}
	waker     Waker // in place of c, for a standing fetch
	minBytes  int64
	missing   atomic.Int64 // minBytes less the bytes that were written meanwhile
	offer     offer
	idleSince time.Time
}

// NewWaitingFetch returns a WaitingFetch that sends a value to c when a partition may have records
// for it. c needs room for one value. If minBytes is more than 1, the partitions must have minBytes
// more bytes than before.
func NewWaitingFetch(c chan struct{}, minBytes int64) *WaitingFetch {
	f := &WaitingFetch{c: c, minBytes: max(minBytes, 1)}
	f.missing.Store(f.minBytes)
	return f
}

// SetIdleSince tells when the fetch's member last got records. The member that was idle longest gets
// the next ones. Call it before Engine.Watch.
func (f *WaitingFetch) SetIdleSince(t time.Time) { f.idleSince = t }

// C returns the channel that gets a value when the fetch should try to acquire records again.
func (f *WaitingFetch) C() <-chan struct{} { return f.c }

// Wake sends a value to C.
func (f *WaitingFetch) Wake() { f.wake() }

// wake returns true if it sent a value, and false if C still held one.
func (f *WaitingFetch) wake() bool {
	if f.waker != nil {
		return f.waker.Wake()
	}
	select {
	case f.c <- struct{}{}:
		return true
	default:
		return false
	}
}

// written counts new bytes, and wakes the fetch if they are enough.
func (f *WaitingFetch) written(bytes int64) {
	if f.missing.Add(-bytes) <= 0 {
		f.wake()
	}
}

// offer is what a waiting fetch is ready to take. While it is open, one partition may hand over
// records.
type offer struct {
	mu     sync.Mutex
	open   bool
	args   AcquireArgs
	handed *Delivery // the records that were handed over; nil: none
	by     *Engine   // the partition that they are from
}

// Offer allows the partitions that the fetch watches to hand it records, as if it had called
// Engine.Acquire with these arguments. That also wakes the fetch.
func (f *WaitingFetch) Offer(args AcquireArgs) {
	o := &f.offer
	o.mu.Lock()
	defer o.mu.Unlock()
	o.open, o.args = true, args
}

// Withdraw ends the offer. After it returns, no records are handed over.
func (f *WaitingFetch) Withdraw() {
	o := &f.offer
	o.mu.Lock()
	defer o.mu.Unlock()
	o.open = false
}

// HandedTo returns the records that this partition has handed to a fetch, or nil. Call it after
// Withdraw.
func (e *Engine) HandedTo(f *WaitingFetch) *Delivery {
	if f.offer.by != e {
		return nil
	}
	return f.offer.handed
}

// isOpen returns false while a partition hands over records. It does not wait for that, because it
// may take a round of replication.
func (o *offer) isOpen() bool {
	if !o.mu.TryLock() {
		return false
	}
	defer o.mu.Unlock()
	return o.open
}

// accepts says whether the offer is open, and its fetch can take a batch of so many bytes. If so,
// it reserves the memory. The caller holds o.mu.
func (o *offer) accepts(bytes int) bool {
	a := &o.args
	return o.open && bytes >= a.MinBytes && (bytes <= a.MaxBytes || a.MinOne) && a.Memory.Grow(int64(bytes))
}

// Watch makes the partition wake f when it may have records for a share group. Call it before
// Acquire, so that f misses no records in between. No record wakes f while the group is reserved.
func (e *Engine) Watch(f *WaitingFetch, group string) {
	if c := e.GroupConfig(group); c.Reserved {
		e.waiting.addShutOut(group, f)
		if !e.GroupConfig(group).Reserved { // WakeUnreserved may have missed f
			f.wake()
		}
	} else {
		e.waiting.add(group, c.ReadCommitted, f)
	}
}

// Unwatch ends Watch. done means that the fetch will not try to acquire records again. If it leaves
// some, Unwatch wakes another fetch of the group.
func (e *Engine) Unwatch(f *WaitingFetch, group string, done bool) {
	if f.waker == nil { // a standing fetch may have had no consumer for long
		e.activity.use.Note()
		e.activity.polled.Note()
	}
	e.waiting.remove(group, f)
	if !done || e.waiting.count(group) == 0 {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := e.update(group)
	if err != nil || e.hasRecords(s) { // after an error the next fetch tries, and returns the error to its client
		e.waiting.onLeft(group)
	}
}

// wakeNextFetch wakes a waiting fetch of a group if there may be records for it. The caller holds
// e.mu.
func (e *Engine) wakeNextFetch(s *sharePartition) {
	if s.leader.Counts().Available > 0 {
		// A record that was handed over and released again may be written only now. Its append must
		// then wake a fetch, so this comes before hasRecords.
		e.waiting.forgetHandOffs(s.group)
	}
	if e.hasRecords(s) {
		e.waiting.onAvailable(s.group)
	}
}

// hasRecords says whether fetches of a group wait, and there may be records for one of them. The
// caller holds e.mu.
func (e *Engine) hasRecords(s *sharePartition) bool {
	if s.config.Paused || e.waiting.count(s.group) == 0 || s.leader.Counts().Acquired >= int64(s.policy.MaxLocks) {
		return false
	}
	defer e.setTimer(s) // the index may find a key at its rate
	now := e.Now().UnixMilli()
	return s.index.Open(now) > 0 || s.index.Need(e.Log.ReadableEnd(s.config.ReadCommitted), now).Kind != lanes.Nothing
}

// Appended wakes fetches after records were written, before they are committed. bytes is the size
// of the records.
func (e *Engine) Appended(bytes int64) {
	e.waiting.onAppend(e.Log.ReadableEnd(false), bytes)
}

// UnknownBytes means "an unknown number of bytes": a fetch with a MinBytes has to check.
const UnknownBytes = math.MaxInt64

// Committed wakes the fetches that read only committed records, after so many bytes of them have
// become readable.
func (e *Engine) Committed(bytes int64) { e.waiting.onCommit(bytes) }

// WakeAll wakes all waiting fetches, because their responses may have changed: after a change of
// leadership or of the log start offset.
func (e *Engine) WakeAll() { e.waiting.wakeAll("") }

// WakeGroup wakes the waiting fetches of a group, because its pause has ended.
func (e *Engine) WakeGroup(group string) { e.waiting.wakeAll(group) }
