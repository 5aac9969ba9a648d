package archiver

import (
	"bytes"
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"balsa/log/vfs"
	"balsa/server/archive/backup"
	"balsa/server/metadata"
	"balsa/server/platform"
)

// deletions has the topics whose deletion this node has seen in the metadata's log, until the store
// has their markers. That record is the evidence on which their segments are deleted. Each node
// keeps the list in a file, so the evidence outlasts a store that is away. It is a metadata.Observer.
type deletions struct {
	fs   vfs.FS
	path string
	last *metadata.Image // before the next entry; only the Observer's methods use it

	mu     sync.Mutex // guards the fields below
	topics map[metadata.TopicID]time.Time
	dates  map[[16]byte]int64 // see date
	newest time.Time          // when the last one was seen
	dirty  bool               // the file differs
}

// maxDeletions bounds the list. The segments of further topics stay in the store.
const maxDeletions = 100_000

func newDeletions(fs vfs.FS, dir string) *deletions {
	d := &deletions{fs: fs, path: filepath.Join(dir, "deleted-topics"), topics: map[metadata.TopicID]time.Time{}}
	ids, _ := fs.ReadFile(d.path) // without it, segments stay
	for id := range slices.Chunk(ids, len(metadata.TopicID{})) {
		if len(id) == len(metadata.TopicID{}) {
			d.add(metadata.TopicID(id))
		}
	}
	d.dirty = false
	return d
}

func (d *deletions) add(id metadata.TopicID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.topics) < maxDeletions {
		d.newest, d.dirty = time.Now(), true
		d.topics[id] = d.newest
	}
}

// Applied implements metadata.Observer.
func (d *deletions) Applied(image *metadata.Image, records []metadata.Record) {
	for _, r := range records {
		if deleted, ok := r.(metadata.TopicDeleted); ok && (d.last == nil || !backup.IsExclusive(d.last, deleted.ID)) {
			d.add(deleted.ID)
		}
	}
	d.last = image
}

// Restored implements metadata.Observer. A snapshot has no records of deletions.
func (d *deletions) Restored(image *metadata.Image) { d.last = image }

// pending returns the topics, and when the last one was seen.
func (d *deletions) pending() (topics map[metadata.TopicID]time.Time, newest time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.topics), d.newest
}

// date returns the dates of the topics' markers, in ms since 1970, and when the last topic was seen.
// A topic without a date gets now. The caller has checked its clock, which Applied cannot do.
func (d *deletions) date(now time.Time) (dates map[[16]byte]int64, newest time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	dates = make(map[[16]byte]int64, len(d.topics))
	for id := range d.topics {
		dates[id] = cmp.Or(d.dates[id], now.UnixMilli())
	}
	d.dates = maps.Clone(dates)
	return dates, d.newest
}

// forget removes the topics that were seen before a time.
func (d *deletions) forget(before time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := len(d.topics)
	maps.DeleteFunc(d.topics, func(_ metadata.TopicID, seen time.Time) bool { return seen.Before(before) })
	d.dirty = d.dirty || len(d.topics) < all
}

// save writes the file if it differs. One goroutine calls it.
func (d *deletions) save() {
	var ids bytes.Buffer
	d.mu.Lock()
	dirty := d.dirty
	if d.dirty = false; dirty {
		for id := range d.topics {
			ids.Write(id[:])
		}
	}
	d.mu.Unlock()
	if dirty && platform.ReplaceFile(d.fs, d.path, ids.Bytes()) != nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.dirty = true
	}
}
