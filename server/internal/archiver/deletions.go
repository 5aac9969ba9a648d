package archiver

import (
	"bytes"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"balsa/internal/platform"
	"balsa/log/vfs"
	"balsa/server/cluster"
)

// deletions has the topics whose deletion this node has seen in the metadata's log, until the store
// has their markers. That record is the evidence on which their segments are deleted. Each node
// keeps the list in a file, so the evidence outlasts a store that is away. It is a cluster.Observer.
type deletions struct {
	fs   vfs.FS
	path string

	mu     sync.Mutex // guards the fields below
	topics map[cluster.TopicID]time.Time
	newest time.Time // when the last one was seen
	dirty  bool      // the file differs
}

// maxDeletions bounds the list. The segments of further topics stay in the store.
const maxDeletions = 100_000

func newDeletions(fs vfs.FS, dir string) *deletions {
	d := &deletions{fs: fs, path: filepath.Join(dir, "deleted-topics"), topics: map[cluster.TopicID]time.Time{}}
	ids, _ := fs.ReadFile(d.path) // without it, segments stay
	for id := range slices.Chunk(ids, len(cluster.TopicID{})) {
		if len(id) == len(cluster.TopicID{}) {
			d.add(cluster.TopicID(id))
		}
	}
	d.dirty = false
	return d
}

func (d *deletions) add(id cluster.TopicID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.topics) < maxDeletions {
		d.newest, d.dirty = time.Now(), true
		d.topics[id] = d.newest
	}
}

// Applied implements cluster.Observer.
func (d *deletions) Applied(_ *cluster.Image, records []cluster.Record) {
	for _, r := range records {
		if deleted, ok := r.(cluster.TopicDeleted); ok {
			d.add(deleted.ID)
		}
	}
}

// Restored implements cluster.Observer. A snapshot has no records of deletions.
func (*deletions) Restored(*cluster.Image) {}

// pending returns the topics, and when the last one was seen.
func (d *deletions) pending() (topics map[cluster.TopicID]time.Time, newest time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.topics), d.newest
}

// forget removes the topics that were seen before a time.
func (d *deletions) forget(before time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := len(d.topics)
	maps.DeleteFunc(d.topics, func(_ cluster.TopicID, seen time.Time) bool { return seen.Before(before) })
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
