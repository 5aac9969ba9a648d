package delivery

import (
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"balsa/log"
	"balsa/raft"
)

// waitingFetches holds the waiting fetches of all share groups. A new record can go to one fetch of
// each group, so only one is woken. If records remain when that fetch is done, Unwatch wakes the
// next. So one fetch is always awake while there are records for its group.
type waitingFetches struct {
	total     atomic.Int32 // of all groups: while nobody waits, a commit takes no lock
	mu        sync.Mutex   // guards the fields below; appends wait for it, so it is held only briefly
	groups    map[string]*waitingGroup
	standing  map[*WaitingFetch]string // with their groups; they are in groups only while they are ready
	handOffs  []handOff                // whose batches are not written yet, in the order of offsets
	term      raft.Leadership          // of the handOffs
	postponed postponedWakes
	// shutOut has the fetches of reserved groups, with their groups. No record wakes them.
	shutOut      map[*WaitingFetch]string
	shutOutCount atomic.Int32 // its length
}

// waitingGroup holds the waiting fetches of one group.
type waitingGroup struct {
	committed bool            // the group reads only committed records
	fetches   []*WaitingFetch // by idleSince, so idle members get records round-robin
}

// handOff is a batch that waiting fetches acquired as a whole before it was written. Its append
// wakes no other fetch of these groups.
type handOff struct {
	end    log.Offset // the offset after the batch
	bytes  int64
	groups []string
}

// postponedWakes collects appends that wake no fetch yet, because HandOff may still hand over their
// batch.
type postponedWakes struct {
	on    bool
	from  log.Offset // appends from this offset on are collected
	next  log.Offset // the log end offset after the last of them
	bytes int64      // of all of them
}

func (w *waitingFetches) add(group string, committed bool, f *WaitingFetch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.addLocked(group, committed, f)
}

func (w *waitingFetches) addLocked(group string, committed bool, f *WaitingFetch) {
	if w.groups == nil {
		w.groups = map[string]*waitingGroup{}
	}
	g := w.groups[group]
	if g == nil {
		g = new(waitingGroup)
		w.groups[group] = g
	}
	at := sort.Search(len(g.fetches), func(i int) bool { return g.fetches[i].idleSince.After(f.idleSince) })
	g.committed, g.fetches = committed, slices.Insert(g.fetches, at, f)
	w.total.Add(1)
}

func (w *waitingFetches) remove(group string, f *WaitingFetch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.removeLocked(group, f)
	if len(w.shutOut) > 0 {
		delete(w.shutOut, f)
		w.shutOutCount.Store(int32(len(w.shutOut)))
	}
}

func (w *waitingFetches) removeLocked(group string, f *WaitingFetch) {
	g := w.groups[group]
	if g == nil {
		return
	}
	at := slices.Index(g.fetches, f)
	if at < 0 {
		return
	}
	w.total.Add(-1)
	if g.fetches = slices.Delete(g.fetches, at, at+1); len(g.fetches) == 0 {
		delete(w.groups, group)
	}
}

// count returns the number of a group's fetches that wait or are about to.
func (w *waitingFetches) count(group string) int {
	if w.total.Load() == 0 {
		return 0
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if g := w.groups[group]; g != nil {
		return len(g.fetches)
	}
	return 0
}

// candidates returns one waiting fetch of each group that also reads uncommitted records. It
// prefers fetches that are asleep and have an open offer.
func (w *waitingFetches) candidates() map[string]*WaitingFetch {
	w.mu.Lock()
	defer w.mu.Unlock()
	found := make(map[string]*WaitingFetch, len(w.groups))
	for id, g := range w.groups {
		if g.committed {
			continue
		}
		for _, f := range g.fetches {
			found[id] = f
			if len(f.c) == 0 && f.offer.isOpen() {
				break
			}
		}
	}
	return found
}

// addHandOff notes a batch that was handed over, after postpone and before resume.
func (w *waitingFetches) addHandOff(h handOff) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.handOffs = append(w.handOffs, h)
}

// forgetHandOffs makes the appends of batches that were handed over wake the fetches of a group
// after all, because the records may be available again.
func (w *waitingFetches) forgetHandOffs(group string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.handOffs {
		w.handOffs[i].groups = slices.DeleteFunc(w.handOffs[i].groups, func(g string) bool { return g == group })
	}
}

// postpone makes appends from an offset on wake no fetch until resume. In a new term it forgets the
// batches that were handed over in the earlier one: those not written yet never will be.
func (w *waitingFetches) postpone(term raft.Leadership, from log.Offset) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if term != w.term {
		w.term, w.handOffs = term, nil
	}
	w.postponed = postponedWakes{on: true, from: from}
}

// resume wakes fetches for the appends since postpone.
func (w *waitingFetches) resume() {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.postponed
	w.postponed = postponedWakes{}
	if p.bytes > 0 {
		w.wakeForAppend(p.next, p.bytes)
	}
}

// onAppend is called after each append, with the log end offset after it and its size.
func (w *waitingFetches) onAppend(next log.Offset, bytes int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.postponed.on && next > w.postponed.from {
		w.postponed.next = next
		w.postponed.bytes += bytes
		return
	}
	w.wakeForAppend(next, bytes)
}

// wakeForAppend wakes a fetch of each group that also reads uncommitted records, unless all of the
// appended records were handed to the group. The caller holds w.mu.
func (w *waitingFetches) wakeForAppend(next log.Offset, bytes int64) {
	n := 0 // how many of the batches that were handed over are written now
	for n < len(w.handOffs) && w.handOffs[n].end <= next {
		n++
	}
	for id, g := range w.groups {
		if g.committed {
			continue
		}
		rest := bytes
		for _, h := range w.handOffs[:n] {
			if slices.Contains(h.groups, id) {
				rest -= h.bytes
			}
		}
		if rest > 0 {
			g.wakeNext(rest)
		}
	}
	w.handOffs = slices.Delete(w.handOffs, 0, n)
}

// onCommit is called when records were committed, or have become readable because a transaction
// ended. It wakes fetches of the groups that read only committed records.
func (w *waitingFetches) onCommit(bytes int64) {
	if w.total.Load() == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, g := range w.groups {
		if g.committed {
			g.wakeNext(bytes)
		}
	}
}

// onAvailable is called when records of a group have become available again.
func (w *waitingFetches) onAvailable(group string) { w.wake(group, UnknownBytes) }

// onLeft is called when a fetch is done and has left records for other fetches of its group. Those
// with a MinBytes have counted the bytes of these records already.
func (w *waitingFetches) onLeft(group string) { w.wake(group, 0) }

func (w *waitingFetches) wake(group string, bytes int64) {
	if w.total.Load() == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if g := w.groups[group]; g != nil {
		g.wakeNext(bytes)
	}
}

// wakeNext wakes the first fetch that is asleep. In addition, every fetch that waits for more than
// one byte counts the new bytes, and wakes when it has enough.
func (g *waitingGroup) wakeNext(bytes int64) {
	woken := false
	for _, f := range g.fetches {
		switch {
		case f.minBytes > 1 && bytes == UnknownBytes:
			f.wake()
		case f.minBytes > 1:
			f.written(bytes)
		case !woken:
			woken = f.wake()
		}
	}
}

// wakeAll wakes all fetches of a group. An empty group means all groups.
func (w *waitingFetches) wakeAll(group string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, g := range w.groups {
		if group == "" || id == group {
			for _, f := range g.fetches {
				f.wake()
			}
		}
	}
	for _, fetches := range []map[*WaitingFetch]string{w.standing, w.shutOut} {
		for f, id := range fetches {
			if group == "" || id == group {
				f.wake()
			}
		}
	}
}
