package disk

import (
	"slices"
	"sync"

	"balsa/test/internal/history"
)

// records knows which records were written to a disk, and which of them an fsync has covered.
type records struct {
	mu       sync.Mutex
	unsynced map[string][]string // IDs by file
	durable  map[string]bool
}

func newRecords() *records {
	return &records{unsynced: map[string][]string{}, durable: map[string]bool{}}
}

func (r *records) written(file string, bufs [][]byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range bufs {
		r.unsynced[file] = slices.AppendSeq(r.unsynced[file], history.IDsIn(b))
	}
}

// synced notes an fsync. As on Linux, the next one does not make up for one that failed.
func (r *records) synced(file string, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if ok {
		for _, id := range r.unsynced[file] {
			r.durable[id] = true
		}
	}
	delete(r.unsynced, file)
}

// powerCut counts all written records as durable, because a power cut may have kept any of
// them.
func (r *records) powerCut() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, ids := range r.unsynced {
		for _, id := range ids {
			r.durable[id] = true
		}
	}
	clear(r.unsynced)
}

func (r *records) isDurable(id string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.durable[id]
}
