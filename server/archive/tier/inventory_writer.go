package tier

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/raft"
	"balsa/server/archive/health"
	"balsa/server/archive/object"
	"balsa/server/metadata"
	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
	"balsa/server/platform/store"
)

// InventoryConfig configures an InventoryWriter. All fields are required.
type InventoryConfig struct {
	Store    store.Store
	Node     raft.NodeID
	Timeline int
	Led      replica.Source
	// Image returns the node's metadata. Version is cheaper, and changes whenever that does.
	Image   func() *metadata.Image
	Version func() uint64
	Health  *health.Board
}

const (
	// inventoryPollInterval is how often the catalogs that have changed are looked at.
	inventoryPollInterval = time.Second
	// inventoryWriteInterval is the least time between two writes.
	inventoryWriteInterval = 5 * time.Second
	// inventoryPace is the size of an inventory that may be written in each inventoryWriteInterval
	// for changes that concern no segment, such as a new queue. A larger one waits longer.
	inventoryPace = 1 << 10
	// inventoryCheckInterval is how often an inventory that has not changed is compared with the
	// store's.
	inventoryCheckInterval = 10 * time.Minute
	// inventorySubject names the inventory on the health board.
	inventorySubject = "inventory"
)

// InventoryWriter keeps the inventory of one node. One goroutine calls Run, and then Finish.
type InventoryWriter struct {
	InventoryConfig
	series store.Series
	// known includes the partitions that the node no longer leads, because their next leader may
	// die before it writes.
	known   map[raft.GroupID]cachedRange
	watch   replica.Watch
	version uint64    // of the metadata, at the last poll
	loaded  bool      // known includes the inventory of the node's last run
	changed bool      // since the last write
	urgent  bool      // the change concerns segments
	written []byte    // the object
	lastAt  time.Time // of the last attempt to write or compare
}

// cachedRange is the range of a partition, and the state from which it was computed.
type cachedRange struct {
	archivedRange
	catalog  *catalog.Catalog
	logStart log.Offset
}

// NewInventoryWriter returns an InventoryWriter. It makes no request.
func NewInventoryWriter(c InventoryConfig) *InventoryWriter {
	return &InventoryWriter{
		InventoryConfig: c, known: map[raft.GroupID]cachedRange{}, watch: replica.Watch{Source: c.Led}, changed: true,
		series: store.Series{Store: c.Store, Base: inventoryName(c.Node)},
	}
}

// Run works until ctx ends.
func (w *InventoryWriter) Run(ctx context.Context) {
	defer w.watch.Close()
	step := func() {
		w.poll()
		pause := inventoryCheckInterval
		if w.urgent {
			pause = inventoryWriteInterval
		} else if w.changed {
			pause = min(pause, time.Duration(1+len(w.written)/inventoryPace)*inventoryWriteInterval)
		}
		if time.Since(w.lastAt) >= pause {
			w.lastAt = time.Now()
			w.Health.Report(health.Upload, inventorySubject, w.write(ctx))
		}
	}
	step()
	timers.Every(ctx, inventoryPollInterval, step)
}

// Finish writes the changes that Run has left.
func (w *InventoryWriter) Finish(ctx context.Context) {
	defer w.watch.Close()
	if w.poll(); w.changed {
		w.Health.Report(health.Upload, inventorySubject, w.write(ctx))
	}
}

// poll notes the present metadata and catalogs.
func (w *InventoryWriter) poll() {
	led, others := w.watch.Take()
	for _, id := range others { // the topic may be deleted, and its segments may soon follow
		if w.known[id].hasSegments() {
			w.changed, w.urgent = true, true
		}
	}
	for _, l := range led {
		if l.View == nil {
			continue
		}
		v, old := l.View(), w.known[l.ID]
		if v.Catalog == old.catalog && v.LogStart == old.logStart && l.Epoch == old.epoch {
			continue
		}
		now := cachedRange{archivedOf(&l, &v), v.Catalog, v.LogStart}
		// The log start offset of a partition without segments moves often, as in a queue.
		stillEmpty := old.catalog != nil && old.from == old.to && now.from == now.to
		w.known[l.ID], w.changed = now, w.changed || now.epoch != old.epoch ||
			!stillEmpty && now.archivedRange != old.archivedRange
		w.urgent = w.urgent || (old.hasSegments() || now.hasSegments()) && now.archivedRange != old.archivedRange
	}
	if version := w.Version(); version != w.version {
		w.version, w.changed = version, true
	}
}

func (a archivedRange) hasSegments() bool { return a.from < a.to }

// write stores the inventory if it has changed, or if the store has another one.
func (w *InventoryWriter) write(ctx context.Context) error {
	if !w.loaded {
		if err := w.load(ctx); err != nil {
			return err
		}
	} else if !w.changed {
		stored, err := readInventoryObject(ctx, w.Store, w.series.Name())
		if err != nil && !store.IsLoss(err) || err == nil && bytes.Equal(object.AppendTable(nil, stored), w.written) {
			return err
		}
	}
	w.changed, w.urgent = true, true // until it succeeds
	content := object.AppendTable(nil, w.content())
	if err := w.series.Put(ctx, content); err != nil {
		return err
	}
	w.written, w.changed, w.urgent = content, false, false
	return nil
}

// load continues the inventory of the node's last run. It keeps those ranges until the partitions
// have leaders again.
func (w *InventoryWriter) load(ctx context.Context) error {
	names, err := w.Store.List(ctx, catalog.Root)
	if err != nil {
		return err
	}
	w.series.Resume(names)
	stored, err := readInventory(ctx, w.Store, w.Node, names)
	if store.IsLoss(err) {
		stored = new(inventory)
	} else if err != nil {
		return err
	}
	for _, a := range stored.ranges {
		if _, led := w.known[a.id]; !led && int(stored.timeline) == w.Timeline {
			w.known[a.id] = cachedRange{archivedRange: a}
		}
	}
	w.loaded = true
	return nil
}

func (w *InventoryWriter) content() *inventory {
	image := w.Image()
	v := &inventory{
		timeline: int32(w.Timeline), version: image.Version,
		nodes: slices.Sorted(maps.Keys(image.Brokers)),
	}
	for _, t := range image.SortedTopics() {
		if !t.Internal() {
			v.topics = append(v.topics, InventoryTopic{t.ID, t.Name, int32(len(t.Partitions))})
		}
	}
	maps.DeleteFunc(w.known, func(id raft.GroupID, _ cachedRange) bool { return image.TopicByID(id.Topic) == nil })
	for _, k := range w.known {
		v.ranges = append(v.ranges, k.archivedRange)
	}
	slices.SortFunc(v.ranges, func(a, b archivedRange) int {
		return cmp.Or(slices.Compare(a.id.Topic[:], b.id.Topic[:]), cmp.Compare(a.id.Partition, b.id.Partition))
	})
	return v
}
