package delivery

import (
	"balsa/log"
	"balsa/server/queue/lanes"
)

// maxRestarts is how often an acquisition begins anew because the group has another index. That
// happens after each failed proposal, so again and again while the leadership is handed over.
const maxRestarts = 2

// indexFeeder reads records into the index for one acquisition. Each piece goes through plan, read,
// Engine.feed and reuse.
type indexFeeder struct {
	pending    indexRead  // planned and not fed yet; the zero value: none
	found      scanned    // the records of pending
	nextBytes  int        // size of the next read
	totalBytes int        // of all reads
	budget     *cpuBudget // for the group's filter; nil without one
	restarts   int        // see maxRestarts
	err        error      // of the last read; the records before it can still be delivered
}

// plan sets f.pending to the next read below end. It returns false if the fetch should read no more
// for the index. If there is too much for a fetch, the background reads the rest. The caller holds
// e.mu.
func (f *indexFeeder) plan(e *Engine, s *sharePartition, end log.Offset) bool {
	f.pending = indexRead{}
	read := e.nextIndexRead(s, indexScope{}, end)
	if read.index == nil || f.err != nil || s.refused() {
		return false
	}
	// Fetches search for high priority themselves, until one finds that there is too much to read.
	urgent := read.need.Urgent && s.filter == nil && !s.behind
	limit := maxIndexBytes
	if urgent {
		limit = maxUrgentBytes
	}
	switch {
	case f.totalBytes >= limit || f.budget.isSpent():
		// This fetch has done its part.
	case !urgent && s.indexing && s.index.Open(e.Now().UnixMilli()) != 0:
		// The background is reading already, and this fetch has records to deliver.
	default:
		f.pending = read
		return true
	}
	e.indexLater(s, indexScope{})
	s.behind = s.indexing && (s.behind || urgent)
	return false
}

// read reads the first piece of f.pending.
func (f *indexFeeder) read(e *Engine) {
	if readsAhead(f.pending.index.Rules()) {
		f.nextBytes = maxReadBytes
	}
	if f.budget == nil && f.pending.span.filter != nil {
		f.budget = newRequestBudget()
	}
	f.found, f.err = e.readForIndex(&f.pending, f.nextBytes, f.budget)
	f.totalBytes += max(len(f.found.data), batchReadCost)
	f.nextBytes = min(2*f.nextBytes, maxReadBytes)
}

// reuse returns the records that were just fed, if the response would read them next anyway. That
// is so for a member that keeps up. Their memory is reserved then. Otherwise reuse frees them. The
// caller holds e.mu.
func (f *indexFeeder) reuse(e *Engine, args *AcquireArgs) (_ scanned, ok bool) {
	read, found := f.pending, f.found
	f.pending, f.found = indexRead{}, scanned{}
	large := len(found.data) > pooledFrom && len(found.batches) > 1
	switch {
	case read.need.Kind == lanes.InFlight:
		// Members hold these records already.
	case f.totalBytes > maxReadBytes, large && readsAhead(read.index.Rules()):
		// This is a backlog, of which the response needs little.
	case f.budget.isSpent():
		// The last batch is cut short.
	case args.MinBytes > 1:
		// Only acquisition.read checks MinBytes.
	case args.Memory.Grow(int64(len(found.data))):
		return found, true
	}
	e.recycle(&found)
	return scanned{}, false
}

// readsAhead says whether an index needs all records before it can select.
func readsAhead(rules lanes.Rules) bool { return rules.Prioritized() || rules.Fair }
