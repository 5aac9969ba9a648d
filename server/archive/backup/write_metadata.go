package backup

import (
	"cmp"
	"context"

	"balsa/server/archive/object"
	"balsa/server/metadata"
)

const (
	// objectCost is the cost of a request for a reader, in bytes. A series ends when its changes cost
	// as much as its copy, and at least leastSeries. So the copies add a constant share to the
	// uploads, and a reader needs at most twice the work of a copy.
	objectCost, leastSeries = 1 << 10, 32 << 10
	// leastIndexed is the number of objects from which an index saves a reader work.
	leastIndexed = 4
)

// storedMetadata is the metadata that this node has stored without a break, as the controller.
type storedMetadata struct {
	image    *metadata.Image // nil: none
	last     name            // its object
	copyTime int64           // of the series' full copy
	room     int64           // for further changes in the series; see objectCost
	// after is the time of the last metadata that observe has seen. A copy with an earlier time would
	// be hidden by it.
	after int64
	// retentionTime is when the stored retention was last compared with the node's; 0: it is due.
	retentionTime int64
	index         indexTable // of the objects since the last index
}

// writeMetadata stores the changes of the metadata. image is nil unless this node leads its group.
func (w *Writer) writeMetadata(ctx context.Context, at int64, image *metadata.Image) error {
	m := &w.metadata
	if image == nil {
		w.endMetadata(ctx)
		return nil
	}
	if at <= m.after {
		return nil
	}
	if m.index.objects > 0 && hourOf(at) != hourOf(m.last.time) {
		w.writeIndex(ctx)
	}
	maxAge, suspectUpTo := w.Retention().snapshotAge().Milliseconds(), w.suspectUpTo.Load()
	suspect := m.copyTime <= suspectUpTo && suspectUpTo < at
	if suspect || at-m.retentionTime >= maxAge {
		m.retentionTime = 0
	}
	old := m.image == nil || suspect || at-m.copyTime >= maxAge
	changed := old || w.Journal.Changed() > m.image.Version
	if !changed && m.retentionTime != 0 || w.Metadata(ctx, true) == nil {
		return nil
	}
	if changed {
		if err := w.storeMetadata(ctx, at, old); err != nil {
			w.endMetadata(ctx) // the object may exist, so the series and the index cannot go on
			return err
		}
	}
	if m.retentionTime == 0 {
		if err := w.Retention().write(ctx, w.Store, at); err != nil {
			return err
		}
		m.retentionTime = at
	}
	return nil
}

// storeMetadata stores the latest image: as the next changes of the series if it can, and else in full.
func (w *Writer) storeMetadata(ctx context.Context, at int64, inFull bool) error {
	m := &w.metadata
	image, records, unbroken := w.Journal.take()
	var topics []topicChange
	if m.image != nil {
		topics = w.topicChanges(m.image, image)
	}
	n, parts := m.last, []object.Part(nil)
	// The configs of brokers can change which topics are tiered.
	if !inFull && unbroken && metadata.SameBrokerConfigs(m.image, image) {
		entry := metadata.Entry{Base: m.image.Version, Records: records}
		parts = withTable(&changesTable{image.Version, topics, entry.Encode()}, nil)
		n.time, n.part, m.room = at, n.part+1, m.room-objectCost-object.Size(parts)
	}
	if parts == nil || m.room < 0 {
		n, parts = w.fullCopy(at, image)
		m.copyTime, m.room = at, max(object.Size(parts), leastSeries)
	}
	if err := w.put(ctx, n, parts); err != nil {
		return err
	}
	if m.image != nil {
		m.index.add(m.last.time, at, topics)
	}
	m.image, m.last = image, n
	return nil
}

// fullCopy returns an object with a whole image. It keeps the exclusive queues, because later records
// may refer to them.
func (w *Writer) fullCopy(at int64, image *metadata.Image) (name, []object.Part) {
	var tiered tieredTable
	for id, t := range image.Topics() {
		if w.IsTiered(image, t) {
			tiered.topics = append(tiered.topics, id)
		}
	}
	parts := withTable(&metadataTable{image.BackupSnapshot()}, withTable(&tiered, nil))
	return newName(at, w.Node, partFirst, kindMetadata), parts
}

// topicChanges returns the topics that differ between two images, without exclusive queues.
func (w *Writer) topicChanges(before, after *metadata.Image) (changes []topicChange) {
	for _, c := range metadata.ChangedTopics(before, after) {
		t := cmp.Or(c.After, c.Before)
		if !IsExclusive(before, t.ID) && !IsExclusive(after, t.ID) {
			changes = append(changes, topicChange{outlineOf(t), c.After == nil, c.After != nil && w.IsTiered(after, t)})
		}
	}
	return changes
}

// endMetadata makes the next round of this node as the controller begin anew.
func (w *Writer) endMetadata(ctx context.Context) {
	w.writeIndex(ctx)
	w.metadata = storedMetadata{}
	w.Journal.stop()
}

// writeIndex stores the index. No round lists it, and a failure does not count, because a reader can
// do without it.
func (w *Writer) writeIndex(ctx context.Context) {
	m := &w.metadata
	if m.index.objects >= leastIndexed {
		_ = w.upload(ctx, newName(m.last.time, w.Node, 0, kindIndex), withTable(&m.index, nil))
	}
	m.index = indexTable{}
}
