package partition

import (
	"sync"
	"sync/atomic"

	"balsa/log"
	"balsa/server/queue/delivery"
	"balsa/server/queue/flow"
)

// Waiter wakes a parked fetch when the partitions that it watches have new records. One Waiter can
// watch many partitions. It uses no goroutine and no timer.
type Waiter struct {
	c         chan struct{}
	committed atomic.Bool  // read_committed: it waits for the last stable offset instead of the high watermark
	resting   atomic.Bool  // nobody waits; see Reset
	minBytes  int64        // of NewWaiter
	missing   atomic.Int64 // minBytes less the bytes that were committed meanwhile
	use       flow.Use     // at each Reset
}

// NewWaiter returns a Waiter whose channel C gets a value when the watched partitions together have
// minBytes more committed bytes than when Watch was called. It also gets one when any of them
// changes its leader or log start offset. With readCommitted, records in open transactions do not
// count, and C gets a value whenever a transaction ends.
func NewWaiter(minBytes int64, readCommitted bool) *Waiter {
	w := &Waiter{c: make(chan struct{}, 1), minBytes: max(minBytes, 1)}
	w.committed.Store(readCommitted)
	w.missing.Store(w.minBytes)
	return w
}

// Reset prepares w for another fetch, with the arguments of NewWaiter. w goes on watching its
// partitions, but a change before Reset returns may not wake it: compare Partition.Changes.
//
// With minBytes 0, w rests until the next Reset: no fetch waits. A partition that changes meanwhile
// forgets w, so that clients that do not come back cost nothing.
func (w *Waiter) Reset(minBytes int64, readCommitted bool) {
	w.committed.Store(readCommitted)
	w.missing.Store(minBytes)
	w.use.Note()
	w.resting.Store(minBytes <= 0)
	select {
	case <-w.c:
	default:
	}
}

// C returns the channel that NewWaiter describes. It holds at most one value.
func (w *Waiter) C() <-chan struct{} { return w.c }

// Wake sends a value to C.
func (w *Waiter) Wake() { w.wake() }

func (w *Waiter) grew(bytes int64) {
	if w.missing.Add(-bytes) <= 0 {
		w.wake()
	}
}

// wake sends a value to C, unless C still holds one.
func (w *Waiter) wake() {
	select {
	case w.c <- struct{}{}:
	default:
	}
}

// waiters holds a partition's parked fetches and the callers of AwaitReady. The fetches of share
// groups wait in package delivery.
type waiters struct {
	count atomic.Int32 // len(set): a commit takes no lock while nobody waits
	mu    sync.Mutex
	set   map[*Waiter]struct{}
}

func (ws *waiters) add(w *Waiter) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.set == nil {
		ws.set = map[*Waiter]struct{}{}
	}
	ws.set[w] = struct{}{}
	ws.count.Store(int32(len(ws.set)))
}

func (ws *waiters) remove(w *Waiter) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	delete(ws.set, w)
	ws.count.Store(int32(len(ws.set)))
}

func (ws *waiters) each(f func(*Waiter)) {
	if ws.count.Load() == 0 {
		return
	}
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for w := range ws.set {
		if w.resting.Load() {
			delete(ws.set, w)
		} else {
			f(w)
		}
	}
	ws.count.Store(int32(len(ws.set)))
}

// Changes returns a counter that grows with every event that can change the response to a Fetch. If
// a Fetch has found no records, another one finds none until the counter changes.
func (p *Partition) Changes() *atomic.Uint64 { return p.changes }

// wakeAll wakes all parked fetches, including share fetches.
func (p *Partition) wakeAll() {
	p.changes.Add(1)
	p.waiters.each(func(w *Waiter) { w.wake() })
	p.delivery.WakeAll()
}

// wakeForCommit wakes parked fetches after a commit of so many bytes of records. For fetches with
// read_committed, stableMoved says whether the last stable offset has changed, and allReadable
// whether they may read all of these records, because no transaction is open.
func (p *Partition) wakeForCommit(bytes int64, stableMoved, allReadable bool) {
	p.changes.Add(1)
	if stableMoved {
		readable := bytes
		if !allReadable {
			readable = delivery.UnknownBytes
		}
		p.delivery.Committed(readable)
	}
	p.waiters.each(func(w *Waiter) {
		switch {
		case !w.committed.Load() || allReadable:
			w.grew(bytes)
		case stableMoved:
			w.wake() // the number of readable bytes is unknown, so the fetch reads to find out
		}
	})
}

// appended is called when records were appended to the log, before they are committed: see
// raft.GroupConfig.Appended.
func (p *Partition) appended(bytes int64) { p.delivery.Appended(bytes) }

// Watch registers w. known is the high watermark (with readCommitted, the last stable offset) that
// the caller saw when it decided to wait. If it has changed since, w is woken at once.
func (p *Partition) Watch(w *Waiter, known log.Offset) {
	p.waiters.add(w)
	now := p.highWatermark()
	if w.committed.Load() {
		now = p.lastStableOffset()
	}
	if now != known {
		w.wake()
	}
}

// Unwatch removes w.
func (p *Partition) Unwatch(w *Waiter) { p.waiters.remove(w) }
